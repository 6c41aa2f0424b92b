/** Describes what restored topics lose after the start. */
import type { Restored } from '@millrace/broker'

export function expiryLines({ topicsWithExpiredStreams }: Restored): string[] {
  return topicsWithExpiredStreams.map(
    topic =>
      `warning: topic ${topic} has streams whose lifetime may have ended since the backup. Such a stream cannot be kept, but its messages stay records of the topic: millrace tail ${topic} --key STREAM --from earliest`,
  )
}
