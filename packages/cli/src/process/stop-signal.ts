/**
 * Turns SIGINT, SIGTERM and SIGHUP into an AbortSignal. A second signal exits immediately. SIGHUP is ignored under
 * nohup.
 */
import { EXIT } from '../terminal/exit-code.ts'
import { ignoresHangUp } from './hang-up.ts'

export interface StopSignal {
  /** Aborts at the first signal; its reason is the signal's name. */
  readonly signal: AbortSignal
  /** Removes the signal handlers. */
  [Symbol.dispose](): void
}

/**
 * @param onSecond what a second signal does. Default: ends the process
 */
export function stopSignal(onSecond: () => void = () => process.exit(EXIT.interrupted)): StopSignal {
  const signals: readonly NodeJS.Signals[] = ignoresHangUp() ? ['SIGINT', 'SIGTERM'] : ['SIGINT', 'SIGTERM', 'SIGHUP']
  const controller = new AbortController()
  const handle = (name: NodeJS.Signals): void => {
    if (controller.signal.aborted) onSecond()
    else controller.abort(name)
  }
  for (const name of signals) process.on(name, handle)
  return {
    signal: controller.signal,
    [Symbol.dispose]() {
      for (const name of signals) process.off(name, handle)
    },
  }
}
