/** A `consume()` stub that keeps the member and worker code out of browser bundles. */
import { MillraceError } from '@millrace/record'
import { throwError } from 'rxjs'
import type { Consumption } from './consumption.ts'
import type { GroupWorker } from './group-worker.ts'
import type { ConsumedTopic, ConsumeOptions } from './join-topic.ts'

/** Returns a consumption that fails with UNSUPPORTED: members need a bidirectional stream, which browsers lack. */
export function noConsumption<T, K>(
  _scope: unknown,
  { name }: ConsumedTopic<T, K>,
  options: ConsumeOptions<T, K>,
): Consumption<T, K> {
  const route = `POST /v1/topics/${name}/groups/${options?.group}/take`
  const error = new MillraceError(
    'UNSUPPORTED',
    `browsers cannot consume as a member of a group; take records with ${route}`,
  )
  const ready = Promise.reject(error)
  // A caller that ignores `ready` gets the same error from `finished` or from the subscription.
  ready.catch(() => {})
  const stop = async (): Promise<void> => {}
  const run = (): Pick<GroupWorker, keyof GroupWorker> => {
    return { ready, finished: Promise.reject(error), stop, finish: stop, abandon: stop, [Symbol.asyncDispose]: stop }
  }
  const deliveries = throwError(() => error)
  return Object.assign(deliveries, { ready, run }) as unknown as Consumption<T, K>
}
