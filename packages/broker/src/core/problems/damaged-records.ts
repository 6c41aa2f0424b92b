/** Describes records that this node cannot read, and where they may still be found. */
import type { StartedGroup, Topics } from '@millrace/topics'

/** One message for each damaged range of a log or of kept files on this node. */
export function damagedRecords(topics: Topics): readonly string[] {
  return topics.replicas().flatMap(replica => [...keptRangesOf(replica, topics), ...rangesOf(replica)])
}

function keptRangesOf({ topic, partition, handle }: StartedGroup, { compaction }: Topics): readonly string[] {
  const advice =
    'The node asks the other replicas. If none has a copy, restore a backup or trim the partition past the damage'
  return (compaction.status(handle.group)?.damagedRanges ?? []).map(
    ({ first, end }) =>
      `${topic}/${partition}: a kept file with offsets ${first} to ${end - 1} is damaged or missing. ${advice}`,
  )
}

function rangesOf({ topic, partition, handle }: StartedGroup): readonly string[] {
  const { holes } = handle.log
  if (holes.length === 0) return []
  const where = topic === '' ? 'the catalogue' : `${topic}/${partition}`
  const { voters, learners } = handle.status().configuration
  const advice =
    voters.length + learners.length > 1
      ? 'They are fetched from other replicas: start the nodes that are down. If no replica has them, this lasts until they are abandoned or trimmed: see docs/operate/backup.md'
      : 'There is no other replica to repair them from, and all other records are served; a backup may have them (millrace backup restore)'
  return holes.map(({ before, last }) => {
    const [first, next] = [before.nextOffset, last.nextOffset]
    const what = first === next ? `entries ${before.index + 1} to ${last.index}` : `offsets ${first} to ${next - 1}`
    return `${where}: ${what} cannot be read from the disk. ${advice}`
  })
}
