import type { Topics } from '@millrace/topics'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { Readiness } from './readiness.ts'

const topics = {
  catalogue: { leaderNode: 2 },
  waitCatalogue: async () => undefined,
  list: () => [{ name: 'scratch', partitions: [{ partition: 0, group: 1, replicas: [{ node: 1 }] }] }],
  replicas: () => [{ topic: 'scratch', partition: 0, handle: { group: 1, leaderNode: 0, status: () => ({}) } }],
} as unknown as Topics

const clock = vi.hoisted(() => ({ nowMs: 0 }))
vi.mock('@millrace/record/real-timers', async original => ({
  ...(await original<object>()),
  performance: { now: () => clock.nowMs },
  setTimeout: (run: () => void, ms: number) => setTimeout(run, ms),
}))

let stop: AbortController
beforeEach(() => {
  stop = new AbortController()
})
afterEach(() => stop.abort())

test('one partition without a leader keeps a started node from being ready for 45 s, and stays visible', async () => {
  const said: string[] = []
  const warn = (message: string) => said.push(message)
  const readiness = new Readiness({ nodeId: 1, topics, stopping: stop.signal, warn })
  expect(readiness.reasons()).toEqual(['the catalogue here is not up to date yet'])
  await readiness.watch()
  clock.nowMs += 44_000
  const trouble = 'scratch/0 has no leader that this node knows'
  expect([readiness.reasons(), said]).toEqual([[trouble], []])
  clock.nowMs += 2_000
  expect([readiness.reasons(), readiness.warnings()]).toEqual([[], [trouble]])
  expect(readiness.reasons()).toEqual([])
  expect(said).toEqual([`the node is ready for all other partitions: ${trouble}`])
  expect(readiness.warnings(() => false)).toEqual(['partitions of topics that you may not see are not served yet: 1'])
})

test('a node is not ready before it can check tokens, however long that takes', async () => {
  const withoutTopics = { ...topics, list: () => [], replicas: () => [] }
  const readiness = new Readiness({ nodeId: 1, topics: withoutTopics, stopping: stop.signal })
  await readiness.watch()
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const checksTokens = Promise.withResolvers<void>()
  readiness.waitFor('no tokens yet', checksTokens.promise)
  await vi.advanceTimersByTimeAsync(60_000)
  expect(readiness.reasons()).toEqual(['no tokens yet'])
  checksTokens.resolve()
  await checksTokens.promise
  expect(readiness.reasons()).toEqual([])
})

test('a node that knows a leader is not ready while it refuses all tokens', async () => {
  let isRefusing = false
  const withoutTopics = { ...topics, list: () => [], replicas: () => [] }
  const readiness = new Readiness({
    nodeId: 1,
    topics: withoutTopics,
    stopping: stop.signal,
    isOutOfTouch: () => isRefusing,
  })
  await readiness.watch()
  expect(readiness.reasons()).toEqual([])
  isRefusing = true
  expect(readiness.reasons()).toEqual(['the catalogue here is not up to date: its leader does not answer'])
})
