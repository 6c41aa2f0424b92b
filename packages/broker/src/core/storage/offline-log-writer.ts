/** Writes to the logs of a stopped node, one write at a time. */
import type { GroupLog, LogError, LogWrite } from '@millrace/log-store'

/** Makes log writes reject if the disk fails, which a running node would not survive. */
export class OfflineLogWriter {
  readonly #failed = Promise.withResolvers<never>()

  constructor() {
    // A write in flight rejects with this error, and so does the next write.
    this.#failed.promise.catch(() => undefined)
  }

  readonly onFatal = (error: LogError): void => this.#failed.reject(error)

  /** Durable when it resolves. @throws LogError if the disk failed */
  write(log: GroupLog, write: LogWrite): Promise<void> {
    const durable = new Promise<void>(resolve => log.write(write, resolve))
    return Promise.race([durable, this.#failed.promise])
  }
}
