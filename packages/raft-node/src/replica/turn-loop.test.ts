import { expect, test } from 'vitest'
import { PeerSendQueues } from '../peers/peer-send-queues.ts'
import { ManualTimers } from '../testing/manual-timers.ts'
import { TurnLoop } from './turn-loop.ts'

/** A loop with one leader, whose every turn posts one append to node 2. */
function leaderLoop() {
  const timers = new ManualTimers()
  const queues = new PeerSendQueues()
  const sent = []
  const clock = { setTimer: (delayMs, run) => timers.setTimer(delayMs, run), nextTurn: run => run() }
  const send = (_node, messages) =>
    sent.push(...messages.map(({ message }) => [message.entries.length, message.commit]))
  const loop = new TurnLoop(clock, queues, { send })
  let lastIndex = 0
  const turn = (entries, commit) => {
    const message = { type: 'append', from: 1, to: 2, term: 1, prevIndex: lastIndex, prevTerm: 1, commit, entries }
    lastIndex += entries.length
    loop.request({ turn: () => queues.post(2, { group: 7, message }), apply: () => 0 })
  }
  return {
    timers,
    sent,
    append: commit => turn([{ index: lastIndex + 1, term: 1, size: 100 }], commit),
    commit: index => turn([], index),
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
