import { AssignerProtocol } from 'kafkajs'
import { expect, test } from 'vitest'
import { addAssignedTopics, addSubscribedTopics, assignedPartitions } from './consumer-protocol.ts'

const { MemberMetadata, MemberAssignment } = AssignerProtocol
const userData = Buffer.from('anything')

function topicsIn(add: typeof addSubscribedTopics, bytes: Uint8Array, max = 10): readonly string[] | 'too many' {
  const topics = new Set<string>()
  return add(topics, bytes, max) ? [...topics] : 'too many'
}

test('the topics of what kafkajs writes, whatever version its assigner says', () => {
  for (const version of [0, 1]) {
    const subscription = MemberMetadata.encode({ version, topics: ['a', 'b'], userData })
    const assignment = MemberAssignment.encode({ version, assignment: { a: [0, 1], b: [] }, userData })
    expect(topicsIn(addSubscribedTopics, subscription)).toEqual(['a', 'b'])
    expect(topicsIn(addAssignedTopics, assignment)).toEqual(['a', 'b'])
    expect(['a', 'b', 'c'].map(topic => assignedPartitions(assignment, topic))).toEqual([[0, 1], [], []])
    expect(topicsIn(addSubscribedTopics, subscription, 1)).toBe('too many')
  }
})

test('a subscription also names the topics that its member still reads', () => {
  const owned = MemberAssignment.encode({ version: 0, assignment: { old: [3] }, userData }).subarray(2)
  const subscription = Buffer.concat([MemberMetadata.encode({ version: 1, topics: ['a'], userData }), owned])
  expect(topicsIn(addSubscribedTopics, subscription)).toEqual(['a', 'old'])
})

test('other bytes name no topic', () => {
  const cut = MemberMetadata.encode({ version: 0, topics: ['a', 'longer'], userData }).subarray(0, 13)
  for (const bytes of [Buffer.alloc(0), Buffer.from('{"host":"a"}'), Buffer.alloc(20, 0xff), cut])
    expect([topicsIn(addSubscribedTopics, bytes), topicsIn(addAssignedTopics, bytes)]).toEqual([[], []])
})
