import type { Entry } from '@millrace/raft-core'
import type { Frame } from '@millrace/record'
import { expect, test } from 'vitest'
import type { Clock } from '../base/clock.ts'
import { PeerSendQueues } from '../peers/peer-send-queues.ts'
import type { GroupMessage, Transport } from '../peers/transport.ts'
import { ManualTimers } from '../testing/manual-timers.ts'
import type { GroupReplica } from './group-replica.ts'
import { TurnLoop } from './turn-loop.ts'

/** A loop with one leader, whose every turn posts one append to node 2. */
function leaderLoop() {
  const timers = new ManualTimers()
  const clock: Clock = Object.assign(timers, { wallMs: () => 0, nextTurn: (run: () => void) => run() })
  const queues = new PeerSendQueues()
  /** The number of entries and the commit index of each append. */
  const sent: number[][] = []
  const send = (_node: number, messages: readonly GroupMessage[]): void => {
    for (const { message } of messages)
      if (message.type === 'append') sent.push([message.entries.length, message.commit])
  }
  const loop = new TurnLoop(clock, queues, { send } as unknown as Transport)
  let lastIndex = 0
  const turn = (entries: readonly Entry<Frame>[], commit: number): void => {
    const message = {
      type: 'append',
      from: 1,
      to: 2,
      term: 1,
      prevIndex: lastIndex,
      prevTerm: 1,
      commit,
      entries,
    } as const
    lastIndex += entries.length
    loop.request({ turn: () => queues.post(2, { group: 7, message }), apply: () => 0 } as GroupReplica)
  }
  return {
    timers,
    sent,
    append: (commit: number) =>
      turn([{ index: lastIndex + 1, term: 1, kind: 'normal', size: 100, payload: null }], commit),
    commit: (index: number) => turn([], index),
  }
}

test('each commit index waits the whole delay for the next append', () => {
  const { timers, sent, append, commit } = leaderLoop()
  for (let index = 1; index <= 3; index++) {
    append(index - 1)
    commit(index)
    timers.advance(1.5)
  }
  expect(sent).toEqual([0, 1, 2].map(index => [1, index]))
  timers.advance(0.5)
  expect(sent.slice(3)).toEqual([[0, 3]])
})

test('further commit indexes do not postpone one that waits', () => {
  const { timers, sent, append, commit } = leaderLoop()
  append(0)
  append(0)
  commit(1)
  timers.advance(1.5)
  commit(2)
  timers.advance(0.5)
  expect(sent.slice(2)).toEqual([[0, 2]])
})
