/** Settings of topics as Kafka names them. What Millrace does differently is accepted only where it keeps the promise. */
import { KafkaError } from '@millrace/kafka'
import { LIMITS, TOPIC_FIELDS } from '@millrace/record'
import { KafkaRefusal } from '../kafka-error.ts'

/** What a topic of Millrace keeps, as the calls of the TopicService take it. */
export interface RetentionSettings {
  readonly retentionMs?: bigint
  readonly retentionBytes?: bigint
}

/** Types of settings, as the protocol numbers them. */
const TYPE = { int: 3, text: 2, long: 5, list: 7 } as const

interface Known {
  readonly type: number
  /** Changes the topic, or only accepts what is so anyway. @throws KafkaRefusal */
  set(value: string, topic: string): RetentionSettings
  /** As clients see it. */
  get(topic: { readonly retentionMs: number; readonly retentionBytes: number }): string
  readonly initial: string
}

const SETTINGS: Readonly<Record<string, Known>> = {
  'retention.ms': {
    type: TYPE.long,
    set: value => ({ retentionMs: limitOf('retention.ms', value) }),
    get: ({ retentionMs }) => String(retentionMs || -1),
    initial: String(TOPIC_FIELDS.retentionMs.fallback),
  },
  'retention.bytes': {
    type: TYPE.long,
    set: value => ({ retentionBytes: limitOf('retention.bytes', value) }),
    get: ({ retentionBytes }) => String(retentionBytes || -1),
    initial: '-1',
  },
  'cleanup.policy': {
    type: TYPE.list,
    set: (value, topic) => {
      if (value === 'delete') return {}
      const message = `topic ${topic}: cleanup.policy=${value} is not supported; records are removed by retention`
      throw new KafkaRefusal(KafkaError.INVALID_CONFIG, message)
    },
    get: () => 'delete',
    initial: 'delete',
  },
  'min.insync.replicas': fixed('min.insync.replicas', TYPE.int, '1', value => /^\d+$/.test(value)),
  'compression.type': fixed('compression.type', TYPE.text, 'producer', value => value === 'producer'),
  'max.message.bytes': fixed('max.message.bytes', TYPE.int, String(LIMITS.recordBytesMax), value => {
    return /^\d+$/.test(value) && Number(value) <= LIMITS.recordBytesMax
  }),
}

function fixed(name: string, type: number, shown: string, isKept: (value: string) => boolean): Known {
  const set = (value: string, topic: string): RetentionSettings => {
    if (isKept(value)) return {}
    const message = `topic ${topic}: ${name}=${value} is not supported; it is ${shown} for every topic`
    throw new KafkaRefusal(KafkaError.INVALID_CONFIG, message)
  }
  return { type, set, get: () => shown, initial: shown }
}

/** Kafka has −1 for no limit, and Millrace 0. */
function limitOf(name: string, value: string): bigint {
  if (!/^-?\d{1,16}$/.test(value)) throw new KafkaRefusal(KafkaError.INVALID_CONFIG, `${name}=${value} is no number`)
  const limit = BigInt(value)
  return limit < 0n ? 0n : limit
}

/** Of a setting that is named twice, the last value counts. @throws KafkaRefusal INVALID_CONFIG */
export function changesOf(
  topic: string,
  settings: readonly { readonly name: string; readonly value: string | null }[],
): RetentionSettings {
  const changes: RetentionSettings = {}
  for (const { name, value } of settings) Object.assign(changes, changeOf(topic, name, value))
  return changes
}

/** @param value null: the default. @throws KafkaRefusal INVALID_CONFIG */
function changeOf(topic: string, name: string, value: string | null): RetentionSettings {
  const known = Object.hasOwn(SETTINGS, name) ? SETTINGS[name] : undefined
  if (known === undefined) {
    const message = `topic ${topic}: ${name} is not known; known are ${Object.keys(SETTINGS).join(', ')}`
    throw new KafkaRefusal(KafkaError.INVALID_CONFIG, message)
  }
  return known.set(value ?? known.initial, topic)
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

/** @param names null: all */
export function describedSettings(
  topic: { readonly retentionMs: number; readonly retentionBytes: number },
  names: readonly string[] | null,
): readonly DescribedSetting[] {
  return Object.entries(SETTINGS)
    .filter(([name]) => names === null || names.includes(name))
    .map(([name, { type, get, initial }]) => {
      const value = get(topic)
      return { name, value, configType: type, configSource: value === initial ? SOURCE.initial : SOURCE.topic }
    })
}
