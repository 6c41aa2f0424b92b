import { expect, test } from 'vitest'
import { Witnesses } from './witnesses.ts'

const SILENCE_MS = 1_500
const AHEAD = { told: 0, heard: 9 }
const LEVEL = { told: 0, heard: 1 }

/** Node 1, whose numbers are all 1. */
function node() {
  const state = { nowMs: 0, hasServed: false, refusing: [] as number[], accusers: [] as number[] }
  const numbers = {
    told: () => 1,
    heard: () => 0,
    hear: () => undefined,
    compare: (_: number, heard: number, adopts: boolean) => (heard <= 1 ? 'current' : adopts ? 'adopted' : 'goneBack'),
  }
  const transport = {
    describeGroup: () => Promise.reject(new Error('unused')),
    isConnected: () => true,
    troubleWith: (peer: number) => (state.refusing.includes(peer) ? 'refused' : undefined),
  }
  const witnesses = new Witnesses(
    { numbers, hasServed: () => state.hasServed, onGoneBack: peer => state.accusers.push(peer) },
    { nodeId: 1, clock: { monotonicMs: () => state.nowMs }, transport, silenceMs: SILENCE_MS, report() {}, onMet() {} },
  )
  return { state, witnesses }
}

test('a replica waits for a majority, and for the other peers until they refuse or have been silent', () => {
  const { state, witnesses } = node()
  const opens = () => [[1], [1, 2, 3], [1, 2, 3, 4, 5]].map(nodes => witnesses.haveGreeted(nodes))
  witnesses.greeted(2, LEVEL)
  expect(opens()).toEqual([true, false, false])
  state.refusing = [3, 4, 5]
  expect(opens()).toEqual([true, true, false])
  Object.assign(state, { refusing: [], nowMs: SILENCE_MS })
  expect(opens()).toEqual([true, true, false])
})

test('a process that has served adopts the number of a witness that it meets late', () => {
  const { state, witnesses } = node()
  state.hasServed = true
  witnesses.greeted(2, AHEAD)
  expect([state.accusers, witnesses.haveGreeted([1, 2])]).toEqual([[], true])
})

test('a process that was put back with its memory is accused by a witness that it knows', () => {
  const { state, witnesses } = node()
  witnesses.greeted(2, LEVEL)
  state.hasServed = true
  witnesses.greeted(2, AHEAD)
  witnesses.greeted(3, AHEAD)
  expect([state.accusers, witnesses.haveGreeted([1])]).toEqual([[2], false])
})
