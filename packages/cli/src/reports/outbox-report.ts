/** Results that the partitions of a topic have not delivered yet. */
import type { OutboxTarget } from '@millrace/proto'
import { formatBytes, formatCount, formatCounted, formatDuration } from '../terminal/quantities.ts'
import { left, right, tableLines } from '../terminal/table.ts'

/** Formats undelivered results by target partition. Returns no lines if the outboxes are empty. */
export function outboxLines(targets: readonly OutboxTarget[], nowMs: number): string[] {
  if (targets.length === 0) return []
  const records = targets.reduce((sum, target) => sum + Number(target.records), 0)
  const rows = targets
    .toSorted((a, b) => Number(a.oldestTime - b.oldestTime))
    .map(target => [
      String(target.fromPartition),
      `${target.topic}/${target.partition}`,
      formatCount(Number(target.records)),
      formatBytes(Number(target.bytes)),
      formatDuration(Math.max(0, nowMs - Number(target.oldestTime))),
      target.error,
    ])
  const columns = [...right('partition'), ...left('for'), ...right('records', 'size', 'oldest'), ...left('last error')]
  return [
    `${formatCounted(records, 'record')} in forwarding queues, on the way to other partitions:`,
    ...tableLines(columns, rows),
  ]
}
