/** Describes what restored topics lose after the start. */
import type { Restored } from '@millrace/broker'
import { formatDuration } from '../terminal/quantities.ts'

export function expiryLines({ expiredTopics, topicsWithExpiredStreams }: Restored): string[] {
  const records = expiredTopics.map(
    ({ topic, retentionMs, oldestAt }) =>
      `warning: topic ${topic} has records from ${oldestAt}, older than its retention of ${formatDuration(retentionMs)}: expired records are removed seconds after the start`,
  )
  const remedy =
    'to keep them, start every node with: millrace serve --set retention.intervalMs=1h; then, within that hour, run for each topic: millrace topics alter TOPIC --retention 0'
  const streams = topicsWithExpiredStreams.map(
    topic =>
      `warning: topic ${topic} has streams whose lifetime may have ended since the backup. Such a stream cannot be kept, but its messages stay records of the topic: millrace tail ${topic} --key STREAM --from earliest`,
  )
  return [...records, ...(records.length > 0 ? [remedy] : []), ...streams]
}
