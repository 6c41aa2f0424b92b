/** Turns the settings that a Kafka client names into changes of a topic, and shows a topic's settings by Kafka's names. */
import { KafkaError } from '@millrace/kafka'
import { TopicConfigSchema } from '@millrace/proto'
import { definedOnly } from '@millrace/record'
import type { TopicConfig, Topics } from '@millrace/topics'
import { KafkaRefusal } from '../kafka-error.ts'
import {
  CLEANUP_POLICY,
  type Described,
  type Judged,
  KNOWN_SETTINGS,
  type KnownSetting,
  type SettingChanges,
  shownPolicy,
} from './known-settings.ts'
import { itemsOf, LIST } from './setting-types.ts'

export interface NamedSetting {
  readonly name: string
  /** The config value; null resets it to the default. */
  readonly value: string | null
}

/**
 * Converts Kafka configs to topic changes. If one is named twice, the last value wins.
 * @throws KafkaRefusal INVALID_CONFIG
 */
export function changesOf(topic: string, config: Judged, settings: readonly NamedSetting[]): SettingChanges {
  // Process cleanup.policy first, since the validity of other values depends on it.
  const last = new Map<string, string | null>([[CLEANUP_POLICY, shownPolicy(config)]])
  for (const { name, value } of settings) {
    knownSetting(topic, name)
    last.set(name, value)
  }
  const changes: SettingChanges = {}
  for (const [name, given] of last) {
    const { judge, initial } = knownSetting(topic, name)
    const value = given ?? initial
    const verdict = value === undefined ? {} : judge(value, { ...config, ...changes })
    if (typeof verdict === 'string') throw invalid(topic, `${name}=${value} is refused: ${verdict}`)
    Object.assign(changes, verdict)
  }
  const { cleanupPolicy = 'delete', ...limits } = changes
  // Omit an unchanged cleanup policy: the catalogue leader may run an older version that lacks this setting, and a topic
  // that only has `keep` would start to refuse streams and records without a key.
  if (cleanupPolicy === shownPolicy(config)) return limits
  // The catalogue ends compaction only together with a policy that it has stored.
  if (cleanupPolicy === 'delete' && config.cleanupPolicy === undefined) return { ...limits, keep: 'all' }
  if (config.untilConsumed !== true || (limits.retentionMs ?? limits.retentionBytes) !== undefined) return changes
  const reason = 'the topic keeps records until they are consumed; name retention.ms as well to end that'
  throw invalid(topic, `${CLEANUP_POLICY}=${cleanupPolicy} is refused: ${reason}`)
}

/**
 * Adapts topic changes to the feature level. A new policy with `compact` starts compaction. Below compaction's feature
 * level, the topic keeps every record and ignores the compaction times, as in earlier versions.
 *
 * Also runs for `validateOnly`. Clients display the message of INVALID_CONFIG, whereas some retry other codes.
 *
 * @throws KafkaRefusal INVALID_CONFIG until the cluster is upgraded; MillraceError CHANGE_IN_PROGRESS
 */
export function changesAtLevel(topic: string, changes: SettingChanges, level: Topics['level']): SettingChanges {
  const { cleanupPolicy, retentionMs, retentionBytes } = changes
  const refusal = cleanupPolicy === undefined ? undefined : level.refusal(TopicConfigSchema.field.cleanupPolicy)
  if (refusal?.code === 'UNSUPPORTED')
    throw invalid(topic, `${CLEANUP_POLICY}=${cleanupPolicy} is refused: ${refusal.message}`)
  if (refusal !== undefined) throw refusal
  if (!level.allows(TopicConfigSchema.field.keep)) return definedOnly({ cleanupPolicy, retentionMs, retentionBytes })
  return cleanupPolicy === undefined || cleanupPolicy === 'delete' ? changes : { ...changes, keep: 'latest' }
}

/**
 * Implements AlterConfigs: as in Kafka, omitted configs revert to their defaults. `untilConsumed` and `keys` are
 * preserved, because Kafka clients cannot set them.
 *
 * @throws KafkaRefusal INVALID_CONFIG
 */
export function replacementOf(topic: string, config: TopicConfig, settings: readonly NamedSetting[]): SettingChanges {
  const defaults = config.untilConsumed === true ? [] : [...KNOWN_SETTINGS.keys()].map(name => ({ name, value: null }))
  return changesOf(topic, config, [...defaults, ...settings])
}

/** Operation codes of IncrementalAlterConfigs. */
export const OPERATION = { set: 0, remove: 1, append: 2, subtract: 3 } as const

/** The setting after an operation of IncrementalAlterConfigs. @throws KafkaRefusal INVALID_CONFIG, INVALID_REQUEST */
export function afterOperation(
  topic: string,
  config: Described,
  { name, value, configOperation }: NamedSetting & { readonly configOperation: number },
): NamedSetting {
  if (configOperation === OPERATION.set) return { name, value }
  if (configOperation === OPERATION.remove) return { name, value: null }
  if (configOperation !== OPERATION.append && configOperation !== OPERATION.subtract)
    throw new KafkaRefusal(KafkaError.INVALID_REQUEST, `topic ${topic}: operation ${configOperation} is not known`)
  const { type, show } = knownSetting(topic, name)
  if (type !== LIST.id || show === undefined) throw invalid(topic, `${name} is no list`)
  const [before, named] = [new Set(itemsOf(show(config))), new Set(itemsOf(value ?? ''))]
  const after =
    configOperation === OPERATION.append ? [...before, ...named] : [...before].filter(item => !named.has(item))
  return { name, value: after.join() }
}

/** @throws KafkaRefusal INVALID_CONFIG */
export function knownSetting(topic: string, name: string): KnownSetting {
  const known = KNOWN_SETTINGS.get(name)
  if (known === undefined) throw invalid(topic, `${name} is not known as a setting of Kafka's topics`)
  return known
}

function invalid(topic: string, problem: string): KafkaRefusal {
  return new KafkaRefusal(KafkaError.INVALID_CONFIG, `topic ${topic}: ${problem}`)
}

/** Config source ids of the Kafka protocol. */
const SOURCE = { topic: 1, initial: 5 } as const

/** One config entry of a DescribeConfigs response. */
interface DescribedSetting {
  readonly name: string
  readonly value: string
  readonly configType: number
  readonly configSource: number
}

/** @param names the configs to describe; null or empty selects all */
export function describedSettings(topic: Described, names: readonly string[] | null): readonly DescribedSetting[] {
  const isAll = names === null || names.length === 0
  return [...KNOWN_SETTINGS].flatMap(([name, { type, show, initial }]) => {
    if (show === undefined || !(isAll || names.includes(name))) return []
    const value = show(topic)
    const configSource = initial === undefined || value === initial ? SOURCE.initial : SOURCE.topic
    return { name, value, configType: type, configSource }
  })
}
