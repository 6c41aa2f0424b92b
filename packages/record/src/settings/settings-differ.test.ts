import { expect, test } from 'vitest'
import type { TopicSettings } from '../base/topic-fields.ts'
import { type GroupValues, groupTexts, namedGroupTexts, namedTopicTexts, topicTexts } from './setting-texts.ts'
import { assertSameSettings } from './settings-differ.ts'

const topic = (wanted: TopicSettings, found: TopicSettings) => () =>
  assertSameSettings({ topic: 'a', wanted: namedTopicTexts(wanted), current: topicTexts(found) })
const group = (wanted: GroupValues, found: GroupValues) => () =>
  assertSameSettings({ topic: 'a', group: 'g', wanted: namedGroupTexts(wanted), current: groupTexts(found) })

test('only named settings are compared, and absent ones have their defaults', () => {
  expect(topic({ keys: false, cleanupPolicy: 'delete' }, {})).not.toThrow()
  expect(topic({}, { keys: true, cleanupPolicy: 'compact' })).not.toThrow()
  expect(group({ ratePerSecond: 0, deadLetters: { topic: '', drop: false } }, {})).not.toThrow()
  expect(topic({ keys: true, cleanupPolicy: 'compact' }, {})).toThrow(
    'has keys false, not true; cleanupPolicy delete, not compact:',
  )
})

test('the error ends with the command that sets the named values', () => {
  expect(topic({ keys: false, eraseWithinMs: 7_200_000 }, { keys: true })).toThrow(
    /topics alter a --no-keys --erase-within 2h$/,
  )
  expect(group({ attemptsMax: 2, deadLetters: { topic: 'failed', drop: true } }, {})).toThrow(
    /groups alter a g --attempts 2 --dead-letters failed --drop$/,
  )
  const none = { deadLetters: { topic: '', drop: false } }
  expect(group(none, { deadLetters: { topic: 'none', drop: false } })).toThrow(/--no-dead-letters$/)
})
