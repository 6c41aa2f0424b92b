import type { GroupLog } from '@millrace/log-store'
import { MemoryLogStore } from '@millrace/log-store/memory'
import { FrameKind, sealFrame } from '@millrace/record'
import { expect, test } from 'vitest'
import { decodeGroupConfiguration, encodeGroupConfiguration } from '../group/configuration-codec.ts'
import { plainBody } from '../group/entry-frame.ts'
import { ManualTimers } from '../testing/manual-timers.ts'
import { framesAfter, INITIAL_RECORD } from '../testing/scripted-leader.ts'
import { SNAPSHOT_GROUP } from '../testing/snapshot-cluster.ts'
import { configurationOf, replicaOn } from '../testing/test-cluster.ts'
import { ConfigurationTrail } from './configuration-trail.ts'
import { LogTrimmer } from './log-trimmer.ts'

const CONFIGURATION = configurationOf([1, 2, 3])

interface Bench {
  readonly log: GroupLog
  readonly timers: ManualTimers
  readonly trimmer: LogTrimmer
  readonly told: number[]
  /** What followers have. */
  readonly matches: Map<number, number>
}

/** @param newest the configuration that recovery has found */
async function bench(newest = { index: 1, configuration: CONFIGURATION }, hasSpace = () => true): Promise<Bench> {
  const store = new MemoryLogStore()
  const log = await store.create(SNAPSHOT_GROUP, { replicaId: replicaOn(1), base: INITIAL_RECORD })
  const frames = framesAfter(
    INITIAL_RECORD,
    3,
    Array.from({ length: 20 }, (_, key) => key),
  )
  await new Promise<void>(resolve => log.write({ frames, commit: 21 }, resolve))
  const dated = { index: 1, configuration: CONFIGURATION }
  const trail = new ConfigurationTrail({ baseIndex: 1, base: dated, newest, applied: 21 })
  const timers = new ManualTimers()
  const told: number[] = []
  const trimmed = ({ index }: { index: number }): void => void told.push(index)
  const matches = new Map<number, number>()
  const matchOf = (follower: number): number | undefined => matches.get(follower)
  const trimmer = new LogTrimmer({ log, trail, clock: timers, pinMs: 1_000, trimmed, matchOf, hasSpace })
  return { log, timers, told, matches, trimmer }
}

test('the base has the position of the log and the configuration in force', async () => {
  const { log, trimmer, told } = await bench()
  const [frame] = await log.read(15, 16, 1)
  expect(await trimmer.trimTo(15)).toBe(15)
  const { base } = log
  expect(base).toMatchObject({ index: 15, term: 3, chain: frame!.header.chain, configurationIndex: 1 })
  expect([decodeGroupConfiguration(base.configuration), told]).toEqual([CONFIGURATION, [15]])
})

test('after a restart, a trim below the newest configuration reads the earlier ones from the log', async () => {
  const { log, trimmer } = await bench({ index: 26, configuration: configurationOf([1]) })
  for (const nodes of [[1, 2], [1]]) {
    const { index, term, chain: previousChain, nextOffset: baseOffset, timestamp } = log.end
    const body = plainBody(FrameKind.configuration, encodeGroupConfiguration(configurationOf(nodes)))
    const place = { group: log.group, index: index + 1, term, previousChain, baseOffset, timestamp }
    log.write({ frames: [sealFrame(body, place)], commit: index }, () => {})
    await new Promise<void>(resolve =>
      log.write({ frames: framesAfter(log.end, term, [1, 2, 3]), commit: index }, resolve),
    )
  }
  for (const [index, configurationIndex, nodes] of [
    [10, 1, [1, 2, 3]],
    [23, 22, [1, 2]],
    [25, 22, [1, 2]],
    [27, 26, [1]],
  ] as const) {
    await trimmer.trimTo(index)
    expect(log.base).toMatchObject({ index, configurationIndex })
    expect(decodeGroupConfiguration(log.base.configuration)).toEqual(configurationOf(nodes))
  }
})

test('the base never moves back, nor beyond the end of the log', async () => {
  const { log, trimmer } = await bench()
  expect(await trimmer.trimTo(10)).toBe(10)
  expect(await trimmer.trimTo(5)).toBe(10)
  expect(await trimmer.trimTo(99)).toBe(21)
  expect(log.base.index).toBe(log.end.index)
})

test('entries after a snapshot are kept while it is being sent, and for a while after it has arrived', async () => {
  const { timers, trimmer } = await bench()
  const pin = trimmer.pin(12, 10)
  timers.advance(60_000)
  expect(await trimmer.trimTo(20)).toBe(10)
  pin.release()
  timers.advance(999)
  expect(await trimmer.trimTo(20)).toBe(10)
  timers.advance(2)
  expect(await trimmer.trimTo(20)).toBe(20)
})

test('a trim waits for a follower that catches up, and drops what it already has', async () => {
  const { timers, trimmer, matches } = await bench()
  const pin = trimmer.pin(12, 4)
  expect(await trimmer.trimTo(10)).toBe(4)
  pin.release()
  for (const [match, wanted] of [
    [6, 11],
    [9, 13],
    [13, 16],
  ] as const) {
    timers.advance(900)
    matches.set(12, match)
    expect(await trimmer.trimTo(wanted)).toBe(match)
  }
  timers.advance(900)
  matches.set(12, 18)
  expect(await trimmer.trimTo(17)).toBe(17)
})

test('a trim does not wait longer for a follower that falls further behind, or makes no progress', async () => {
  const { timers, trimmer, matches } = await bench()
  const pin = trimmer.pin(12, 4)
  expect(await trimmer.trimTo(10)).toBe(4)
  pin.release()
  timers.advance(600)
  matches.set(12, 5)
  // One entry further, while what is to be trimmed went on by two.
  expect(await trimmer.trimTo(12)).toBe(5)
  timers.advance(600)
  expect(await trimmer.trimTo(13)).toBe(13)
})

test('the slowest of several followers counts; a later snapshot replaces an earlier one', async () => {
  const { trimmer } = await bench()
  trimmer.pin(12, 5)
  trimmer.pin(13, 8)
  expect(await trimmer.trimTo(20)).toBe(5)
  trimmer.pin(12, 15)
  expect(await trimmer.trimTo(20)).toBe(8)
  trimmer.unpin()
  expect(await trimmer.trimTo(20)).toBe(20)
})

test('a failed trim does not block the next one', async () => {
  const { log, trimmer } = await bench()
  const trimPrefix = log.trimPrefix.bind(log)
  log.trimPrefix = () => Promise.reject(new Error('no space left'))
  await expect(trimmer.trimTo(10)).rejects.toThrow('no space left')
  log.trimPrefix = trimPrefix
  expect(await trimmer.trimTo(10)).toBe(10)
})

test('a lease retains entries until it moves on, expires, or the disk is full', async () => {
  let hasSpace = true
  const { trimmer, timers } = await bench(undefined, () => hasSpace)
  trimmer.retain(1, 4)
  trimmer.retain(2, 8)
  expect(await trimmer.trimTo(10)).toBe(4)
  trimmer.retain(1, 9)
  expect(await trimmer.trimTo(10)).toBe(8)
  timers.advance(60_000)
  expect(await trimmer.trimTo(10)).toBe(10)
  trimmer.retain(1, 11)
  hasSpace = false
  expect(await trimmer.trimTo(15)).toBe(15)
})
