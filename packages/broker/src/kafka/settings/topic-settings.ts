/** Turns the settings that a Kafka client names into changes of a topic, and shows a topic's settings by Kafka's names. */
import { KafkaError } from '@millrace/kafka'
import type { TopicConfig } from '@millrace/topics'
import { KafkaRefusal } from '../kafka-error.ts'
import {
  type Described,
  KNOWN_SETTINGS,
  type KnownSetting,
  type Replicated,
  type RetentionSettings,
} from './known-settings.ts'
import { itemsOf, LIST } from './setting-types.ts'

export interface NamedSetting {
  readonly name: string
  /** Null: the default. */
  readonly value: string | null
}

/** Of a setting that is named twice, the last value counts. @throws KafkaRefusal INVALID_CONFIG */
export function changesOf(topic: string, config: Replicated, settings: readonly NamedSetting[]): RetentionSettings {
  const last = new Map<string, string | null>()
  for (const { name, value } of settings) {
    knownSetting(topic, name)
    last.set(name, value)
  }
  const changes: RetentionSettings = {}
  for (const [name, given] of last) {
    const { judge, initial } = knownSetting(topic, name)
    const value = given ?? initial
    const verdict = value === undefined ? {} : judge(value, config)
    if (typeof verdict === 'string') throw invalid(topic, `${name}=${value} is refused: ${verdict}`)
    Object.assign(changes, verdict)
  }
  return changes
}

/**
 * As in Kafka, the settings that are not named return to their defaults. A topic that keeps records until they are consumed
 * goes on doing so: Kafka's clients cannot name that, and the default would remove records that nobody has handled.
 *
 * @throws KafkaRefusal INVALID_CONFIG
 */
export function replacementOf(
  topic: string,
  config: TopicConfig,
  settings: readonly NamedSetting[],
): RetentionSettings {
  const defaults = config.untilConsumed === true ? [] : [...KNOWN_SETTINGS.keys()].map(name => ({ name, value: null }))
  return changesOf(topic, config, [...defaults, ...settings])
}

/** As the protocol numbers them. */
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

/** Sources of settings, as the protocol numbers them. */
const SOURCE = { topic: 1, initial: 5 } as const

/** As the protocol describes it. */
interface DescribedSetting {
  readonly name: string
  readonly value: string
  readonly configType: number
  readonly configSource: number
}

/** @param names null or empty: all */
export function describedSettings(topic: Described, names: readonly string[] | null): readonly DescribedSetting[] {
  const isAll = names === null || names.length === 0
  return [...KNOWN_SETTINGS].flatMap(([name, { type, show, initial }]) => {
    if (show === undefined || !(isAll || names.includes(name))) return []
    const value = show(topic)
    const configSource = initial === undefined || value === initial ? SOURCE.initial : SOURCE.topic
    return { name, value, configType: type, configSource }
  })
}
