/** Decides what `ensure` changes in a topic that exists. Pure. A rollback of a program must never remove records. */
import {
  EARLIER_DEFAULT_RETENTION_MS,
  namedTopicTexts,
  OMITTED_SETTINGS,
  retentionLimits,
  type SettingsComparison,
  type SettingTexts,
  settingsDiffer,
  type TopicSettings,
  topicSettings,
  topicTexts,
} from '@millrace/record'
import { decideSettings, type SettingsDecision } from '../base/settings-history.ts'
import {
  changedConfig,
  changeRefusal,
  decidesLiftedLimit,
  storedChanges,
  TOPIC_DEFAULTS,
  type TopicChanges,
  type TopicConfig,
} from '../base/topic-config.ts'
import type { CatalogueTopicEntry } from '../placement/topic-placement.ts'

export interface EnsuredTopic extends SettingsDecision {
  readonly changes: TopicChanges
}

export function configTexts(config: TopicConfig): SettingTexts {
  return topicTexts(topicSettings(config))
}

export function changeTexts({ untilConsumed, ...others }: TopicChanges): SettingTexts {
  const settings: TopicSettings = { ...others, retention: untilConsumed === true ? 'consumed' : undefined }
  return namedTopicTexts(settings)
}

/**
 * @param isRemembered whether the feature level allows storing a history
 * @throws MillraceError SETTINGS_DIFFER
 */
export function ensuredTopic(topic: CatalogueTopicEntry, named: TopicChanges, isRemembered: boolean): EnsuredTopic {
  const { info, history, growths } = topic
  const { partitions, ...wanted } = changeTexts(named)
  const comparison = { topic: info.name, wanted, current: configTexts(info.config) }
  if (partitions !== undefined) checkPartitions(topic, { ...comparison, wanted: { partitions } })
  const defaults = defaultsOf(info.config)
  const decision = decideSettings({ ...comparison, history, defaults, isRemembered, mayManage: true })
  const changes = changesOf(named, decision.changed)
  const next = changedConfig(info.config, storedChanges(info.config, changes))
  const obstacle = removesMore(info.config, next)
    ? 'the change would remove records'
    : changeRefusal(info, next, growths.length > 0)
  if (obstacle !== undefined) throw settingsDiffer(comparison, decision.changed, obstacle)
  // The value 0 equals a lifted limit, and must be stored all the same, since it answers whether that limit was meant.
  const confirmsNoLimit = named.retentionMs === 0 && info.config.ageLimitLifted === true
  return { ...decision, changes: confirmsNoLimit ? { ...changes, retentionMs: 0 } : changes }
}

/** Only an operator adds partitions, because that moves keys. A program may still name a number that the topic once had. */
function checkPartitions({ info, growths }: CatalogueTopicEntry, comparison: SettingsComparison): void {
  const wanted = Number(comparison.wanted.partitions)
  if ([info.config, ...growths].some(({ partitions }) => partitions === wanted)) return
  const why = wanted > info.config.partitions ? 'more partitions would move its keys' : 'there can be more, not fewer'
  throw settingsDiffer(comparison, ['partitions'], why)
}

/** The defaults of a topic that is older than its history. */
function defaultsOf({ ageLimitLifted, replication, replicationBy }: TopicConfig): SettingTexts {
  return configTexts({
    ...TOPIC_DEFAULTS,
    retentionMs: ageLimitLifted === true ? 0 : EARLIER_DEFAULT_RETENTION_MS,
    replication: replicationBy === 'default' ? replication : 0,
  })
}

function changesOf(named: TopicChanges, settings: readonly string[]): TopicChanges {
  const storedNames = settings.map(name => (name === 'retention' ? 'untilConsumed' : name))
  return Object.fromEntries(Object.entries(named).filter(([name]) => storedNames.includes(name)))
}

/** Whether `next` removes a record that `config` keeps, or removes it sooner. */
function removesMore(config: TopicConfig, next: TopicConfig): boolean {
  const isChosenAgain = decidesLiftedLimit(config, next.retentionMs)
  const before = keptBy(isChosenAgain ? { ...config, retentionMs: next.retentionMs } : config)
  return keptBy(next).some((kept, at) => kept < (before[at] ?? 0))
}

/** For each way in which a topic removes records, a number that is higher if more are kept. */
function keptBy(config: TopicConfig): readonly number[] {
  const unlimited = Number.POSITIVE_INFINITY
  const { retentionMs, retentionBytes } = retentionLimits(config)
  return [
    retentionMs || unlimited,
    retentionBytes || unlimited,
    config.untilConsumed === true ? 0 : unlimited,
    config.keep === 'latest' ? (config.compactionLagMs ?? 0) : unlimited,
    config.tombstoneRetentionMs ?? OMITTED_SETTINGS.tombstoneRetentionMs,
  ]
}
