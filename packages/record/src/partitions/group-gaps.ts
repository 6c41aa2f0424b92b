/** Recognises answers about a consumer group that lack a partition, so that no caller takes their totals for whole. */
import { MillraceError } from '../base/errors.ts'

interface GroupName {
  readonly topic: string
  readonly group: string
}

interface DescribedPartition {
  readonly partition: number
  readonly leaderNode: number
  readonly haltReason?: string | undefined
}

const ADVICE = 'the option partial returns the other partitions'

/** Returns PARTITION_HALTED or NO_LEADER if the description lacks the counts of a partition. */
export function descriptionGap(
  { topic, group }: GroupName,
  { partitions }: { readonly partitions: readonly DescribedPartition[] },
): MillraceError | undefined {
  const missing = partitions.filter(({ leaderNode }) => leaderNode === 0)
  if (missing.length === 0) return undefined
  const numbers = missing.map(({ partition }) => partition).join(', ')
  const haltReason = missing.find(partition => partition.haltReason !== undefined)?.haltReason
  const why = haltReason ?? 'no leader answers'
  const message = `group ${group} of ${topic}: the counts of partition ${numbers} are unknown: ${why}; ${ADVICE}`
  const code = haltReason === undefined ? 'NO_LEADER' : 'PARTITION_HALTED'
  return new MillraceError(code, message, { details: { topic, group, partitions: numbers } })
}

/** Returns NO_LEADER if the page lacks the records of a partition. */
export function pageGap(
  { topic, group }: GroupName,
  { nodesMissing }: { readonly nodesMissing: readonly number[] },
): MillraceError | undefined {
  if (nodesMissing.length === 0) return undefined
  const why = `a partition on node ${nodesMissing.join(', ')} does not answer`
  const message = `open records of group ${group} of ${topic}: ${why}; ${ADVICE}`
  return new MillraceError('NO_LEADER', message, { details: { topic, group } })
}
