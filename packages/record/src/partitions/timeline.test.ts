import { expect, test } from 'vitest'
import { splitTopicId, timelinesIn, withTimelines, withTopicId } from './position-topic.ts'
import { timelineAt, timelineEnd } from './timeline.ts'

const STARTS = [
  { id: 7, offset: 10 },
  { id: 3, offset: 20 },
]

test('a position belongs to the timeline of the record before it', () => {
  expect([0, 10, 11, 20, 21].map(offset => timelineAt(STARTS, offset))).toEqual([0, 0, 7, 7, 3])
})

test('a timeline ends at the next restore, and an unknown one has no records', () => {
  expect([0, 7, 3, 99].map(id => timelineEnd(STARTS, id))).toEqual([10, 20, Number.POSITIVE_INFINITY, 0])
  expect(timelineEnd([], 0)).toBe(Number.POSITIVE_INFINITY)
})

test('a position keeps its timelines and its topic id', () => {
  const plain = '0:13,1:5,2:9,3:1'
  for (const topicId of [1, 10 ** 12]) {
    const position = withTopicId(plain, topicId)
    expect(withTimelines(position, [0, 0, 0, 0])).toBe(position)
    for (const timelines of [
      [0, 0, 0, 0],
      [9, 9, 9, 9],
      [0, 0xffff_ffff, 0xffff_ffff, 0],
    ]) {
      const text = `${withTimelines(position, timelines)},left:3`
      expect(timelinesIn(text)).toEqual(timelines)
      expect(splitTopicId(text)).toEqual({ position: plain, topicId })
    }
  }
  expect(timelinesIn(plain)).toEqual([])
})
