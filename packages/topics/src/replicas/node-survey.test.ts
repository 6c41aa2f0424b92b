/** Tests which nodes count as down or full, and how long a placement waits for them. */
import { VirtualClock } from '@millrace/raft-node/testing'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { NodeSurvey } from './node-survey.ts'

let clock: VirtualClock
let states: Record<number, 'down' | 'frozen' | 'full' | 'starting'>
let requests: number
let survey: NodeSurvey

beforeEach(() => {
  clock = new VirtualClock()
  states = {}
  requests = 0
  survey = new NodeSurvey({
    clock,
    nodeId: 1,
    members: () => [1, 2, 3, 4, 5],
    isConnected: node => states[node] !== 'down',
    async canStore(node) {
      requests++
      if (states[node] === 'frozen') await pass(2_000)
      if (states[node] === 'frozen' || states[node] === 'starting') throw new Error('no answer')
      return states[node] !== 'full'
    },
  })
  void clock.run()
})
afterEach(() => clock.stop())

const pass = (ms: number) => new Promise<void>(resolve => void clock.setTimer(ms, resolve))

test('nodes that are down, frozen or full are found, and only the first survey waits long for them', async () => {
  states = { 1: 'full', 4: 'frozen', 5: 'down' }
  expect(await survey.avoided()).toEqual({ full: [1], down: [4, 5] })
  const firstMs = clock.monotonicMs()
  expect(await survey.avoided()).toEqual({ full: [1], down: [4, 5] })
  expect(clock.monotonicMs() - firstMs).toBeLessThan(firstMs / 4)
})

test('nodes that are just starting or connecting are not avoided', async () => {
  states = { 4: 'starting', 5: 'down' }
  clock.setTimer(1_000, () => (states = {}))
  expect(await survey.avoided()).toEqual({ full: [], down: [] })
})

test('a node that has returned counts at once, and one that has just died does not', async () => {
  states = { 5: 'down' }
  await survey.avoided()
  await survey.avoided()
  states = { 4: 'down' }
  expect(await survey.avoided()).toEqual({ full: [], down: [4] })
})

test('a node that was missing long ago is waited for again', async () => {
  states = { 5: 'down' }
  await survey.avoided()
  await pass(60_000)
  clock.setTimer(1_000, () => (states = {}))
  expect(await survey.avoided()).toEqual({ full: [], down: [] })
})

test('connected nodes count as running if too few answer for a majority', async () => {
  states = { 3: 'frozen', 4: 'frozen', 5: 'down' }
  expect(await survey.avoided()).toEqual({ full: [], down: [5] })
})

test('a burst of surveys asks each node once', async () => {
  await Promise.all([survey.avoided(), survey.avoided()])
  await survey.avoided()
  expect(requests).toBe(5)
})
