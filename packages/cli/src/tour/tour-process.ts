/** The parent's handle on the producer or consumer process of `millrace tour`. */
import { join } from 'node:path'
import { type Child, describeExit, startChild } from '../process/child.ts'
import { program } from '../process/entry-point.ts'
import { CliError } from '../terminal/cli-error.ts'
import type { TourJob } from './tour-messages.ts'

export interface TourProcess<Incoming extends { readonly type: string }> {
  readonly child: Child
  /**
   * Waits for the first message of a type, which may already have arrived.
   *
   * @throws CliError if the process exits without sending it
   */
  message<Type extends Incoming['type']>(type: Type): Promise<Extract<Incoming, { readonly type: Type }>>
  /** Forgets a received IPC message, so that `message` waits for the next of its type. */
  forget(type: Incoming['type']): void
}

/**
 * Starts `module` (relative to `src/`) as a child process, which the signal terminates. Its log goes to the folder of
 * the file `job.ledger`.
 */
export async function startTourProcess<Incoming extends { readonly type: string }>(
  name: string,
  module: string,
  job: TourJob,
  signal: AbortSignal,
): Promise<TourProcess<Incoming>> {
  const inbox = new Map<string, PromiseWithResolvers<Incoming>>()
  const slot = (type: string): PromiseWithResolvers<Incoming> => {
    const known = inbox.get(type) ?? Promise.withResolvers<Incoming>()
    inbox.set(type, known)
    return known
  }
  const child = await startChild({
    entry: program(module, JSON.stringify(job)),
    logFile: `${join(job.ledger, '..', name)}.log`,
    onMessage: message => slot((message as Incoming).type).resolve(message as Incoming),
  })
  signal.addEventListener('abort', () => child.kill('SIGTERM'), { once: true })
  const ended = child.exited.then(exit => {
    const words = child.lastOutputLine()
    throw new CliError(`the ${name} ended with ${describeExit(exit)}${words === '' ? '' : `: ${words}`}`)
  })
  // An exit is an error only for callers that still wait for a message.
  ended.catch(() => undefined)
  return {
    child,
    message: async type =>
      (await Promise.race([slot(type).promise, ended])) as Extract<Incoming, { readonly type: typeof type }>,
    forget: type => inbox.delete(type),
  }
}
