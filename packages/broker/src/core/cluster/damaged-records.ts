/** Describes records that this node cannot read, and where they may still be found. */
import type { StartedGroup, Topics } from '@millrace/topics'

/** One message for each damaged range of a log on this node. */
export function damagedRecords(topics: Topics): readonly string[] {
  return topics.replicas().flatMap(rangesOf)
}

function rangesOf({ topic, partition, handle }: StartedGroup): readonly string[] {
  const { holes } = handle.log
  if (holes.length === 0) return []
  const where = topic === '' ? 'the catalogue' : `${topic}/${partition}`
  const { voters, learners } = handle.status().configuration
  const advice =
    voters.length + learners.length > 1
      ? 'They are fetched from other replicas: start the nodes that are down'
      : 'There is no other replica to repair them from, and all other records are served; a backup may have them (millrace backup restore)'
  return holes.map(({ before, last }) => {
    const [first, next] = [before.nextOffset, last.nextOffset]
    const what = first === next ? `entries ${before.index + 1} to ${last.index}` : `offsets ${first} to ${next - 1}`
    return `${where}: ${what} cannot be read from the disk. ${advice}`
  })
}
