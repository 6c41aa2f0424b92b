import { expect, test } from 'vitest'
import { topicIdIn, topicUuid } from './topic-ids.ts'

test('the topics of a cluster with a generated id keep their ids', () => {
  const clusterId = '2ffdfd87-54c1-44e6-b2ff-a8bb5b0ab049~83dcefb7'
  expect(topicUuid({ clusterId }, 26)).toBe('2ffdfd8754c144e6000000000000001a')
})

test.each(['prod', 'cafe', 'production-in-europe', '2FFDFD87-54C1-44E6'])(
  'a topic of the cluster %s has an id of 16 bytes',
  clusterId => {
    const uuid = topicUuid({ clusterId }, 26)
    expect(uuid).toMatch(/^[0-9a-f]{32}$/)
    expect(topicIdIn({ clusterId }, uuid)).toBe(26)
    expect(topicIdIn({ clusterId: 'another' }, uuid)).toBe(-1)
  },
)
