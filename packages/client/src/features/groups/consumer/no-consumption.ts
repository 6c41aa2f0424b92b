/** Stands for a consumption where there can be none. Keeps members and workers out of programs for browsers. */
import { MillraceError } from '@millrace/record'
import { throwError } from 'rxjs'
import type { Consumption } from './consumption.ts'
import type { GroupWorker } from './group-worker.ts'
import type { ConsumedTopic, ConsumeOptions } from './join-topic.ts'

/** A browser can send a stream or receive one, and a member does both at a time. */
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
  // A caller that does not await it gets the same error from `finished`, or from the subscription.
  ready.catch(() => {})
  const stop = async (): Promise<void> => {}
  const run = (): Pick<GroupWorker, keyof GroupWorker> => {
    return { ready, finished: Promise.reject(error), stop, finish: stop, abandon: stop, [Symbol.asyncDispose]: stop }
  }
  const deliveries = throwError(() => error)
  return Object.assign(deliveries, { ready, run }) as unknown as Consumption<T, K>
}
