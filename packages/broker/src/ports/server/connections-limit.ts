/** Caps the number of connections by the process's file descriptor limit. */
import { filesLimit } from '@millrace/log-store'
import type { Logger } from 'pino'

/** Fraction of file descriptors for client connections. The rest is for logs, peers and the admin port. */
const SHARE = 1 / 2

/**
 * The effective value of `limits.connectionsMax`, which is also logged.
 *
 * @param filesMax files that the process may have open
 */
export function connectionsLimit(configured: number, log: Logger, filesMax: number = filesLimit()): number {
  const connectionsMax = Math.min(configured, Math.max(1, Math.floor(filesMax * SHARE)))
  const facts = { connectionsMax, filesMax: Number.isFinite(filesMax) ? filesMax : 'unlimited' }
  if (connectionsMax === configured)
    log.info(facts, `accepts up to ${connectionsMax} connections (limits.connectionsMax)`)
  else {
    const message = `accepts up to ${connectionsMax} connections instead of ${configured} (limits.connectionsMax), half of the ${filesMax} files that this process may have open. Raise that limit to accept more (ulimit -n, LimitNOFILE)`
    log.warn(facts, message)
  }
  return connectionsMax
}
