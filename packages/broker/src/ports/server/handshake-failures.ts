/** Logs handshakes that failed: one line for each reason in ten minutes, so that a port scan cannot fill the log. */
import type { Socket } from 'node:net'
import { acceptProblem } from '@millrace/credentials'
import { performance } from '@millrace/record/real-timers'
import type { Logger } from 'pino'

const LOG_AGAIN_MS = 600_000

export class HandshakeFailures {
  readonly #log: Pick<Logger, 'warn'>
  /** Rate-limit state by failure reason; there are only a few distinct reasons. */
  readonly #seen = new Map<string, { loggedMs: number; since: number }>()

  constructor(log: Pick<Logger, 'warn'>) {
    this.#log = log
  }

  note(socket: Pick<Socket, 'remoteAddress'>, error: Error): void {
    const reason = acceptProblem(error)
    const nowMs = performance.now()
    const seen = this.#seen.get(reason)
    if (seen !== undefined && nowMs - seen.loggedMs < LOG_AGAIN_MS) {
      seen.since++
      return
    }
    this.#seen.set(reason, { loggedMs: nowMs, since: 0 })
    const facts = { reason, from: socket.remoteAddress, ...(seen !== undefined && { sinceLastLine: seen.since }) }
    this.#log.warn(facts, 'a TLS connection failed')
  }
}
