/** Writes to the logs of a stopped node, one write at a time. */
import type { GroupLog, LogError, LogWrite } from '@millrace/log-store'

/** Turns fatal disk errors, which would stop a running node, into rejected write promises. */
export class OfflineLogWriter {
  readonly #failed = Promise.withResolvers<never>()

  constructor() {
    // Avoid an unhandled rejection: the current or next write reports the error.
    this.#failed.promise.catch(() => undefined)
  }

  readonly onFatal = (error: LogError): void => this.#failed.reject(error)

  /**
   * Resolves when the write is durable.
   * @throws LogError if the disk failed
   */
  write(log: GroupLog, write: LogWrite): Promise<void> {
    const durable = new Promise<void>(resolve => log.write(write, resolve))
    return Promise.race([durable, this.#failed.promise])
  }
}
