import { expect, test } from 'vitest'
import { TOPIC_DEFAULTS, type TopicChanges, type TopicConfig } from '../base/topic-config.ts'
import { ensuredTopic } from './ensured-topic.ts'

const DAY_MS = 86_400_000
const DIFFER = expect.objectContaining({ code: 'SETTINGS_DIFFER' })

/** Names settings for a topic that is older than its history. */
function ensureOld(stored: Partial<TopicConfig>, named: TopicChanges, isRemembered = true): TopicChanges {
  const info = { name: 'jobs', id: 1, config: { ...TOPIC_DEFAULTS, ...stored }, partitions: [] }
  const entry = { info, createIndex: 1, createTimestamp: 1, originalReplicas: new Map(), growths: [] }
  return ensuredTopic(entry, named, isRemembered).changes
}

test('a retention that somebody has chosen stays at the first call', () => {
  for (const retentionMs of [0, DAY_MS]) expect(ensureOld({ retentionMs }, { retentionMs: 2 * DAY_MS })).toEqual({})
})

test('a setting that has its default takes effect at the first call, unless it removes records', () => {
  expect(ensureOld({}, { keys: true })).toEqual({ keys: true })
  expect(() => ensureOld({ keys: true }, { keep: 'latest' })).toThrow(DIFFER)
})

test('a lifted limit may be chosen again or given up, but not replaced by another', () => {
  const lifted = { retentionMs: 0, ageLimitLifted: true } as const
  for (const retentionMs of [0, 7 * DAY_MS]) expect(ensureOld(lifted, { retentionMs })).toEqual({ retentionMs })
  expect(() => ensureOld(lifted, { retentionMs: 30 * DAY_MS })).toThrow(DIFFER)
})

test.for(['retentionMs', 'retentionBytes'])('a refused %s names the retention of a queue in words', name => {
  expect(() => ensureOld({ untilConsumed: true }, { [name]: DAY_MS }, false)).toThrow(
    `topic jobs has retention until records are consumed, not ${name} ${DAY_MS}: `,
  )
})

test('without the feature level, equal settings change nothing and others fail', () => {
  expect(ensureOld({ retentionMs: DAY_MS }, { retentionMs: DAY_MS, partitions: 3, keys: false }, false)).toEqual({})
  expect(() => ensureOld({ retentionMs: DAY_MS }, { retentionMs: 0 }, false)).toThrow(DIFFER)
})
