import type { KnownLevel } from '@millrace/raft-node'
import { FEATURE_LEVEL } from '@millrace/record'
import { beforeEach, expect, test } from 'vitest'
import { FeatureLevels } from './feature-levels.ts'

const OLD: KnownLevel = { known: 1, holds: false }
const NEW: KnownLevel = { known: FEATURE_LEVEL, holds: false }

/** What each node has reported, and the level in the catalogue. */
let heard: Map<number, KnownLevel>
let currentLevel: number
let isEmpty: boolean
let leads: boolean
let nodes: number[]
let timers: (() => void)[]
let levels: FeatureLevels

beforeEach(() => {
  heard = new Map([[1, NEW]])
  currentLevel = 1
  isEmpty = false
  leads = true
  nodes = [1, 2, 3]
  timers = []
  levels = new FeatureLevels({
    clock: {
      setTimer(_ms, run) {
        timers.push(run)
        return { cancel: () => (timers = timers.filter(timer => timer !== run)) }
      },
    },
    levelOf: node => heard.get(node),
    nodes: () => nodes,
    currentLevel: () => currentLevel,
    isEmpty: () => isEmpty,
    leads: () => leads,
    async propose(level) {
      currentLevel = level
    },
    log: () => undefined,
  })
})

function tick(): void {
  const due = timers
  timers = []
  for (const run of due) run()
}

test('rises when every node has reported the new version, and then the checks stop', () => {
  levels.watch()
  heard.set(2, NEW)
  tick()
  expect(currentLevel).toBe(1)
  heard.set(3, OLD)
  tick()
  expect(currentLevel).toBe(1)
  heard.set(3, NEW)
  tick()
  expect(currentLevel).toBe(FEATURE_LEVEL)
  tick()
  expect(timers).toEqual([])
})

test('stays while the nodes are unknown, and when another node leads', () => {
  nodes = []
  levels.watch()
  tick()
  expect(currentLevel).toBe(1)
  nodes = [1]
  leads = false
  tick()
  expect(currentLevel).toBe(1)
  expect(timers).toEqual([])
})

test('stays while the configuration of one node holds it, until an operator raises it', async () => {
  for (const node of nodes) heard.set(node, NEW)
  heard.set(2, { ...NEW, holds: true })
  levels.watch()
  tick()
  expect(currentLevel).toBe(1)
  await levels.raise()
  expect(currentLevel).toBe(FEATURE_LEVEL)
})

test('names the nodes that hold it when an operator raises it too early', async () => {
  heard.set(2, OLD)
  await expect(levels.raise()).rejects.toMatchObject({
    code: 'CHANGE_IN_PROGRESS',
    message: expect.stringMatching(/node 2 knows 1, node 3 has not connected yet/),
  })
  expect(currentLevel).toBe(1)
})

test('a new cluster reaches the highest level even if it is held, since there is nothing to go back to', () => {
  isEmpty = true
  const held = { known: FEATURE_LEVEL, holds: true }
  heard = new Map([1, 2].map(node => [node, held]))
  levels.watch()
  expect([currentLevel, levels.isRising]).toEqual([1, true])
  heard.set(3, held)
  tick()
  expect([currentLevel, levels.isRising]).toEqual([FEATURE_LEVEL, false])
})

test('nothing waits for a level that does not rise by itself', () => {
  heard = new Map([1, 2].map(node => [node, NEW]))
  expect(levels.isRising).toBe(false)
  heard.set(3, OLD)
  expect(levels.isRising).toBe(false)
  heard.set(3, { known: FEATURE_LEVEL, holds: true })
  expect(levels.isRising).toBe(false)
  heard.set(3, NEW)
  expect(levels.isRising).toBe(true)
})
