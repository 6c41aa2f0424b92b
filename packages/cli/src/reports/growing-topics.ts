/**
 * Finds topics that grow without bound: the cleanup policy `compact` disables their retention limits, and they lack
 * `keep: 'latest'`, which enables compaction.
 */
import type { Topic } from '@millrace/proto'
import { retentionLimits } from '@millrace/record'

const NAMES_MAX = 5

/** One line about the topics that grow without a limit; none if there are no such topics. */
export function growthHints(topics: readonly Topic[]): readonly string[] {
  const names = topics.filter(isGrowing).map(({ name }) => name)
  if (names.length === 0) return []
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : ''
  const subject = `${names.slice(0, NAMES_MAX).join(', ')}${more} ${names.length === 1 ? 'grows' : 'grow'}`
  return [
    `${subject} without limit: cleanupPolicy compact keeps every record, also the older ones of a key; millrace topics alter --keep latest starts compaction`,
  ]
}

function isGrowing({ config }: Topic): boolean {
  if (config?.cleanupPolicy === undefined || config.keep === 'latest') return false
  const { retentionMs, retentionBytes } = retentionLimits(config)
  return retentionMs === 0 && retentionBytes === 0
}
