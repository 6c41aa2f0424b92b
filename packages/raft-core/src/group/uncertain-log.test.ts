import { describe, expect, it } from 'vitest'
import type { AppendRequest } from '../interface/message.ts'
import { TestCluster } from '../testing/test-cluster.ts'
import type { TestReplica } from '../testing/test-replica.ts'

const PLAIN = { config: { preVote: false, checkQuorum: false } }

/** An idle group with entries 2 to 4 committed, of which replica 3 has lost all after entry `kept`. */
function withLostTail(kept = 2): { cluster: TestCluster; damaged: TestReplica } {
  const cluster = new TestCluster([1, 2, 3], PLAIN)
  cluster.elect(1)
  cluster.propose(1, 'a', 'b')
  cluster.settle()
  const damaged = cluster.at(3)
  damaged.disk.entries.length = kept - 1
  damaged.disk.hard = { ...damaged.disk.hard, commit: 2 }
  damaged.restart({ uncertainUntil: { index: 4, term: 2 } })
  return { cluster, damaged }
}

function append(from: number, term: number, prevIndex: number, last: number): AppendRequest<string> {
  const entries = Array.from({ length: last - prevIndex }, (_, i) => {
    const index = prevIndex + 1 + i
    return { index, term: 2, kind: 'normal', size: 1, payload: `${index}` } as const
  })
  return { type: 'append', from, to: 3, term, prevIndex, prevTerm: 2, commit: 2, entries }
}

describe('a replica whose log has lost its end', () => {
  it('reports the loss when a heartbeat shows that the leader does not know it, and commits none of the lost entries', () => {
    const { damaged } = withLostTail()
    const heartbeat = { type: 'heartbeat', from: 1, to: 3, term: 2, commit: 4, context: 9 } as const
    damaged.receive(heartbeat)
    expect(damaged.drain()).toMatchObject([{ type: 'heartbeatResponse', context: 9, lostTail: true }])
    expect(damaged.group.status()).toMatchObject({ commit: 2, lastIndex: 2 })
    // Entries that the leader has matched since may be committed.
    damaged.receive(append(1, 2, 2, 3))
    damaged.receive({ ...heartbeat, commit: 3 })
    expect(damaged.drain().at(-1)).not.toHaveProperty('lostTail')
    expect(damaged.group.status()).toMatchObject({ commit: 3, lastIndex: 3 })
  })

  it('commits no entry because of a heartbeat that the leader has not matched, even if its log has one there', () => {
    const { damaged } = withLostTail(3)
    damaged.receive({ type: 'heartbeat', from: 1, to: 3, term: 2, commit: 3, context: 0 })
    expect(damaged.group.status()).toMatchObject({ commit: 2, lastIndex: 3 })
  })

  it('is repaired by the heartbeats of an idle leader that believes it has all entries', () => {
    const { cluster, damaged } = withLostTail()
    expect(cluster.at(1).group.status().peers[2]).toMatchObject({ match: 4 })
    cluster.tick(1)
    expect(damaged.applied).toEqual(['a', 'b'])
    expect(damaged.group.status().uncertainUntil).toBeUndefined()
    expect(cluster.leader().group.status()).toMatchObject({ id: 1, term: 2 })
  })

  it('needs a matching entry with at least the term of its former end, however long the log is', () => {
    const { damaged } = withLostTail()
    damaged.restart({ uncertainUntil: { index: 4, term: 3 } })
    damaged.receive(append(1, 4, 2, 9))
    damaged.drain()
    while (damaged.appendTasks.length > 0) damaged.completeAppend()
    expect(damaged.group.status()).toMatchObject({ durableIndex: 9, uncertainUntil: { index: 4, term: 3 } })
  })

  it('stays out of elections when the leader that matched it is deposed before the write is durable', () => {
    const { damaged } = withLostTail()
    damaged.receive(append(1, 2, 2, 4))
    damaged.drain()
    damaged.receive({ type: 'heartbeat', from: 2, to: 3, term: 3, commit: 2, context: 0 })
    damaged.drain()
    while (damaged.appendTasks.length > 0) damaged.completeAppend()
    // The log is restored and durable, but no leader of this term has matched it.
    expect(damaged.group.status()).toMatchObject({ durableIndex: 4, uncertainUntil: { index: 4, term: 2 } })
    damaged.receive(append(2, 3, 2, 4))
    expect(damaged.group.status().uncertainUntil).toBeUndefined()
  })
})

describe('a replica whose last write is in doubt', () => {
  const DOUBT = { index: 4, term: 2, isDoubt: true }

  /** Entries 3 and 4 were committed by the replicas in `written`. Those in `damaged` have lost them. */
  function withDoubts(voters: number[], written: number[], damaged: number[]): TestCluster {
    const cluster = new TestCluster(voters, PLAIN)
    cluster.elect(1)
    cluster.isolate(...voters.filter(id => !written.includes(id)))
    cluster.propose(1, 'a', 'b')
    cluster.settle()
    cluster.heal()
    for (const id of voters) {
      const replica = cluster.at(id)
      if (damaged.includes(id)) replica.disk.entries.length = 1
      replica.disk.hard = { ...replica.disk.hard, commit: 2 }
      replica.restart({ applied: 1, ...(damaged.includes(id) && { uncertainUntil: DOUBT }) })
    }
    return cluster
  }

  function wins(cluster: TestCluster, id: number): boolean {
    cluster.at(id).group.step({ type: 'campaign' })
    cluster.settle()
    return cluster.at(id).group.status().role === 'leader'
  }

  it('makes no majority for a log without that write, not even for its own', () => {
    const cluster = withDoubts([1, 2, 3], [1, 2], [2])
    cluster.isolate(1)
    expect([wins(cluster, 3), wins(cluster, 2)]).toEqual([false, false])
    cluster.heal()
    expect([wins(cluster, 3), wins(cluster, 2)]).toEqual([false, false])
  })

  it('gives a full vote to a log with that write, and is certain once it has it again', () => {
    const cluster = withDoubts([1, 2, 3], [1, 2], [2])
    cluster.isolate(3)
    expect(wins(cluster, 1)).toBe(true)
    expect(cluster.at(2).group.status()).not.toHaveProperty('uncertainUntil')
  })

  it('needs every voter if no copy of the write is left', () => {
    const cluster = withDoubts([1, 2, 3, 4, 5], [1, 2, 3], [1, 2, 3])
    cluster.isolate(5)
    expect(wins(cluster, 1)).toBe(false)
    cluster.heal()
    expect(wins(cluster, 1)).toBe(true)
    for (const id of [1, 2, 3]) expect(cluster.at(id).group.status()).not.toHaveProperty('uncertainUntil')
  })

  it('decides alone if it is the only voter', () => {
    expect(wins(withDoubts([1], [1], [1]), 1)).toBe(true)
  })

  it('stays in doubt after messages that its leader had sent before the write', () => {
    const damaged = withDoubts([1, 2, 3], [1, 3], [3]).at(3)
    damaged.receive({ type: 'heartbeat', from: 1, to: 3, term: 2, commit: 2, context: 0 })
    damaged.receive(append(1, 2, 2, 3))
    damaged.drain()
    expect(damaged.group.status().uncertainUntil).toEqual(DOUBT)
  })
})
