import type { TopicInfo } from '@millrace/topics'
import { expect, test } from 'vitest'
import { formatPositions, parsePositions } from './position-vector.ts'

const offsets = new Map([
  [2, 9],
  [0, 13],
])
const topic = (id: number) => ({ id }) as TopicInfo
/** Event ids that the first release accepts. */
const RELEASED = /^\d{1,5}:\d{1,16}(,\d{1,5}:\d{1,16})*$/

test('positions are parsed as they were formatted, with their topic id', () => {
  expect(formatPositions(offsets, undefined, 1)).toBe('0:13,2:9')
  expect(parsePositions('0:13,2:9')).toEqual({ offsets, topicId: 0, timelines: new Map() })
  for (const topicId of [1, 7, 3_000, 1_000_000]) {
    expect(parsePositions(formatPositions(offsets, topic(topicId), 2))).toMatchObject({ offsets, topicId })
  }
  for (const text of ['', '1', '0:1,0:2', '0:-1', '0:1,', 'a:1', '2026-01-31'])
    expect(parsePositions(text)).toBeUndefined()
})

test('nodes of the first release accept event ids while the cluster may have some', () => {
  for (const topicId of [1, 7, 3_000, 1_000_000]) expect(formatPositions(offsets, topic(topicId), 1)).toMatch(RELEASED)
  expect(parsePositions(formatPositions(offsets, topic(3_000), 1))!.topicId).toBe(3_000)
})

test('a position whose topic id is no safe integer is malformed', () => {
  const partitions = Array.from({ length: 300 }, (_, partition) => `${partition}:1`)
  expect(parsePositions(partitions.join())).toMatchObject({ topicId: 0 })
  expect(parsePositions(`${partitions},300:01`)).toBeUndefined()
  expect(parsePositions('0:1,topic:9007199254740992')).toBeUndefined()
})
