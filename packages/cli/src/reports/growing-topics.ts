/** Finds topics that grow without bound, although their owners may expect a limit. */
import type { Topic } from '@millrace/proto'
import { CHOSEN_RETENTION_LEVEL, mayBeDefaultRetention, retentionLimits } from '@millrace/record'

const NAMES_MAX = 5

/** One line about the topics whose cleanup policy neither limits nor compacts them; none if there are no such topics. */
export function growthHints(topics: readonly Topic[]): readonly string[] {
  const names = topics.filter(isGrowing).map(({ name }) => name)
  if (names.length === 0) return []
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : ''
  const subject = `${names.slice(0, NAMES_MAX).join(', ')}${more} ${names.length === 1 ? 'grows' : 'grow'}`
  return [
    `${subject} without limit: cleanupPolicy compact keeps every record, also the older ones of a key; millrace topics alter --keep latest starts compaction`,
  ]
}

/**
 * One line that names all topics whose limit of seven days is out of effect, since it may have been a mere default.
 *
 * @param featureLevel the cluster's
 */
export function liftedLimitHints(topics: readonly Topic[], featureLevel: number): readonly string[] {
  const names = topics.filter(topic => hasLiftedLimit(topic, featureLevel)).map(({ name }) => name)
  if (names.length === 0) return []
  const alter = `millrace topics alter ${names.length === 1 ? names[0] : 'TOPIC'} --retention`
  if (featureLevel < CHOSEN_RETENTION_LEVEL)
    return [
      `${names.join(', ')}: the age limit of 7d was a default, and ends with the upgrade; to have it afterwards: ${alter} 7d`,
    ]
  return [
    `${names.join(', ')}: the age limit of 7d was a default, and has ended; if it was meant: ${alter} 7d; if not: ${alter} 0`,
  ]
}

function hasLiftedLimit({ config }: Topic, featureLevel: number): boolean {
  if (config === undefined || config.cleanupPolicy === 'compact') return false
  return config.ageLimitLifted || mayBeDefaultRetention(config.retentionMs, featureLevel)
}

function isGrowing({ config }: Topic): boolean {
  if (config?.cleanupPolicy === undefined || config.keep === 'latest') return false
  const { retentionMs, retentionBytes } = retentionLimits(config)
  return retentionMs === 0 && retentionBytes === 0
}
