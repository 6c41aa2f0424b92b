import { frameMisfit, type GroupLog, positionAfter } from '@millrace/log-store'
import { MemoryLogStore } from '@millrace/log-store/memory'
import { TestLog, testBase } from '@millrace/log-store/testing'
import { type Frame, FrameKind } from '@millrace/record'
import { expect, test } from 'vitest'
import { fetchCommittedParts } from '../repair/hole-fetch.ts'
import { fillerFrames, givenUpAtOf, withWholeRuns } from './filler-frames.ts'

const GROUP = 7
const source = new TestLog(GROUP, testBase())
const FRAMES = [...source.append(4, { recordCount: 3 }), ...source.append(6, { term: 4 })]

async function logWithout(first: number, last: number): Promise<GroupLog> {
  const store = new MemoryLogStore()
  const log = await store.create(GROUP, { replicaId: 1, base: testBase() })
  await new Promise<void>(done => log.write({ frames: FRAMES, commit: 11, ballot: { term: 4, vote: 0 } }, done))
  store.damage(GROUP, first, last)
  return log
}

async function fill(log: GroupLog, countMax: number): Promise<void> {
  while (log.holes.length > 0) {
    const frames = fillerFrames(GROUP, log.holes[0]!, 12, countMax)
    expect(await log.patch(frames, positionAfter(frames.at(-1)!))).toBe(true)
  }
}

const framesOf = (log: GroupLog): Promise<readonly Frame[]> => log.read(2, 12, 1_000_000)

test.each([1, 2, 100])('fillers in patches of %i join the entries around a hole, and take its offsets', async count => {
  const log = await logWithout(4, 8)
  await fill(log, count)
  const frames = await framesOf(log)
  const misfits = frames.map((frame, at) =>
    frameMisfit(frame, at === 0 ? log.base : positionAfter(frames[at - 1]!), GROUP),
  )
  expect(misfits).toEqual(FRAMES.map(() => null))
  const fillers = frames.filter(({ header }) => header.kind === FrameKind.filler)
  expect(fillers.map(({ header }) => header.recordCount)).toEqual([9, 0, 0, 0, 0])
  expect(fillers.map(givenUpAtOf)).toEqual([12, 12, 12, 12, 12])
})

test('a replica whose hole ends among the fillers of a peer still gets the entries before them', async () => {
  const [peer, log] = [await logWithout(5, 8), await logWithout(3, 6)]
  await fill(peer, 100)
  const ask = async ({ first }: { readonly first: number }) => ({
    status: 'frames' as const,
    frames: await peer.read(first, 7, 1_000_000),
    before: positionAfter((await peer.read(first - 1, first, 1))[0]!),
  })
  const repair = { commit: 11, featureLevel: 21, isSourceLeader: true }
  await fetchCommittedParts({ log, source: { ask }, patched: () => undefined }, log.holes[0]!, repair)
  expect(log.holes).toMatchObject([{ before: { index: 4 }, last: { index: 6 } }])
})

test.each([
  { first: 2, last: 6, sent: [2, 3] },
  { first: 4, last: 5, sent: [4, 5, 6, 7, 8] },
])('an append of entries $first to $last does not end among the fillers', async ({ first, last, sent }) => {
  const log = await logWithout(4, 8)
  await fill(log, 100)
  const frames = await withWholeRuns(log, await log.read(first, last + 1, 1_000_000))
  expect(frames.map(({ header }) => header.index)).toEqual(sent)
})
