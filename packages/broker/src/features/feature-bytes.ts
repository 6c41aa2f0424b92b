/** Reports how many bytes each feature holds on a node, in memory and in the logs. */
import { clearInterval, setInterval } from '@millrace/record/real-timers'
import type { BrokerContext } from '../core/cluster/broker-context.ts'
import { FEATURES_BY_NAME } from './all-features.ts'

const LOG_INTERVAL_MS = 60_000

/** Returns the bytes of each kind of data under a name such as `results.outboxes`. An unmeasured kind says so. */
function measure(context: BrokerContext, where: 'memoryBytes' | 'logBytes'): Record<string, number | string> {
  const kinds = Object.entries(FEATURES_BY_NAME).flatMap(([name, { [where]: holdings }]) =>
    Object.entries(holdings === 'holds nothing' ? {} : holdings).map(([kind, bytes]) => [
      `${name}.${kind}`,
      typeof bytes === 'string' ? bytes : bytes(context),
    ]),
  )
  return Object.fromEntries(kinds)
}

/** Logs the bytes now and once a minute until the node stops. Does nothing unless the log includes the level `debug`. */
export function logFeatureBytes(context: BrokerContext): void {
  const { log, stopping } = context
  if (log.level !== 'debug' && log.level !== 'trace') return
  const report = (): void => {
    const bytes = { memoryBytes: measure(context, 'memoryBytes'), logBytes: measure(context, 'logBytes') }
    log.debug(bytes, 'bytes held by features')
  }
  const timer = setInterval(report, LOG_INTERVAL_MS).unref()
  stopping.addEventListener('abort', () => clearInterval(timer), { once: true })
  report()
}
