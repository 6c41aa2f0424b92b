/** Reports how many bytes each feature holds on a node, in memory and in the logs. */
import { clearInterval, setInterval } from '@millrace/record/real-timers'
import type { BrokerContext } from '../core/cluster/broker-context.ts'
import { readerBytes } from '../core/read/open-reads.ts'
import { FEATURES_BY_NAME } from './all-features.ts'

const LOG_INTERVAL_MS = 60_000

/** Adds the memory held outside of replicas to the node's memory accounting. */
export function accountForMemory(context: BrokerContext): void {
  const { memory } = context.topics
  memory.count('readers', () => readerBytes(context))
  for (const { memoryBytes } of Object.values(FEATURES_BY_NAME)) {
    if (typeof memoryBytes === 'string') continue
    for (const [kind, bytes] of Object.entries(memoryBytes)) memory.count(kind, () => bytes(context))
  }
}

/** Returns the bytes of each kind of data under a name such as `groups.entries`. */
function measureLogs(context: BrokerContext): Record<string, number> {
  const kinds = Object.entries(FEATURES_BY_NAME).flatMap(([name, { logBytes }]) =>
    Object.entries(typeof logBytes === 'string' ? {} : logBytes).map(([kind, bytes]) => [
      `${name}.${kind}`,
      bytes(context),
    ]),
  )
  return Object.fromEntries(kinds)
}

/**
 * Logs each feature's memory and Raft log usage, now and once a minute until the node stops. Only at log level `debug`
 * or `trace`.
 */
export function logFeatureBytes(context: BrokerContext): void {
  const { log, stopping } = context
  if (log.level !== 'debug' && log.level !== 'trace') return
  const report = (): void => {
    const bytes = { memoryBytes: Object.fromEntries(context.topics.memory.measure()), logBytes: measureLogs(context) }
    log.debug(bytes, 'bytes held by features')
  }
  const timer = setInterval(report, LOG_INTERVAL_MS).unref()
  stopping.addEventListener('abort', () => clearInterval(timer), { once: true })
  report()
}
