import { type GroupLog, type LogPosition, positionAfter } from '@millrace/log-store'
import { MemoryLogStore } from '@millrace/log-store/memory'
import { type Frame, FrameKind, sealFrame } from '@millrace/record'
import { describe, expect, test } from 'vitest'
import { plainBody } from '../group/entry-frame.ts'
import { birthRecord } from '../group/initial-record.ts'
import type { FrameAnswer } from '../peers/frame-calls.ts'
import { configurationOf } from '../testing/test-cluster.ts'
import { fetchCommittedParts, fetchHole, type HoleFetchOptions, type HoleSource } from './hole-fetch.ts'

const GROUP = 7
const PAYLOAD_BYTES = 1_000
const PARTIAL = { commit: 41, featureLevel: 20, isSourceLeader: false }
const base = birthRecord({
  clusterId: 't',
  group: GROUP,
  createIndex: 1,
  createTimestamp: 1,
  configuration: configurationOf([1, 2, 3]),
})

/** Frames that follow `at`; what they hold depends on `seed`. */
function framesAfter(at: LogPosition, count: number, seed: number, term = 2): Frame[] {
  const frames: Frame[] = []
  for (let i = 0; i < count; i++) {
    const previousChain = frames.at(-1)?.header.chain ?? at.chain
    const body = plainBody(FrameKind.command, new Uint8Array(PAYLOAD_BYTES).fill(seed + i))
    const place = { group: GROUP, index: at.index + 1 + i, term, baseOffset: 0, timestamp: at.timestamp, previousChain }
    frames.push(sealFrame(body, place))
  }
  return frames
}

/** A log of the entries 2 to 41 with a hole of 11 to 30. */
async function damagedLog(): Promise<{ log: GroupLog; frames: readonly Frame[] }> {
  const store = new MemoryLogStore()
  const log = await store.create(GROUP, { replicaId: 11, base })
  const frames = framesAfter(base, 40, 0)
  await new Promise<void>(done => log.write({ frames, commit: 41 }, done))
  store.damage(GROUP, 11, 30)
  return { log, frames }
}

interface Peer extends HoleSource {
  readonly asked: (readonly [first: number, bytesMax: number])[]
}

/** A peer with these frames; `answer` may give something else. */
function peerWith(frames: readonly Frame[], answer?: (question: number) => FrameAnswer | undefined): Peer {
  const asked: (readonly [number, number])[] = []
  return {
    asked,
    ask: async ({ first, last, bytesMax }) => {
      asked.push([first, bytesMax])
      const other = answer?.(asked.length)
      if (other !== undefined) return other
      const from = frames.findIndex(({ header }) => header.index === first)
      const count = Math.max(1, Math.floor(bytesMax / frames[0]!.bytes.length))
      const sent = frames.slice(from, from + count).filter(({ header }) => header.index <= last.index)
      return { status: 'frames', frames: sent, ...(last.term === 0 && { before: positionAfter(frames[from - 1]!) }) }
    },
  }
}

function fetching(log: GroupLog, source: HoleSource, over: Partial<HoleFetchOptions> = {}) {
  const patched: number[][] = []
  const options = {
    log,
    source,
    ...over,
    patched: (frames: readonly Frame[]) => void patched.push(frames.map(({ header }) => header.index)),
  }
  return { patched, end: fetchHole(options, log.holes[0]!) }
}

function ranges(log: GroupLog): (readonly [number, number])[] {
  return log.holes.map(({ before, last }) => [before.index + 1, last.index])
}

describe('a hole', () => {
  test('is filled with the frames of a peer, in pieces', async () => {
    const { log, frames } = await damagedLog()
    const peer = peerWith(frames)
    const { end, patched } = fetching(log, {
      ask: request => peer.ask({ ...request, bytesMax: 3 * frames[0]!.bytes.length }),
    })
    expect(await end).toBe('repaired')
    expect(patched).toEqual([frames.slice(9, 29).map(({ header }) => header.index)])
    expect(peer.asked.map(([first]) => first)).toEqual([11, 14, 17, 20, 23, 26, 29])
    expect(log.holes).toEqual([])
    expect(await log.read(11, 31, 1 << 20)).toEqual(frames.slice(9, 29))
  })

  test('that is too long for memory is followed to its end first, and then filled part by part', async () => {
    const { log, frames } = await damagedLog()
    const partBytesMax = 8 * frames[0]!.bytes.length
    const peer = peerWith(frames)
    const { end, patched } = fetching(log, peer, { partBytesMax })
    expect(await end).toBe('repaired')
    expect(patched.map(part => [part[0], part.at(-1)])).toEqual([
      [11, 18],
      [19, 26],
      [27, 30],
    ])
    expect(log.holes).toEqual([])
    expect(await log.read(11, 31, 1 << 20)).toEqual(frames.slice(9, 29))
  })

  test('is not touched by frames that do not lead to its last entry, however long', async () => {
    const { log, frames } = await damagedLog()
    // Another history, which joins on the left: the same terms and lengths, and other content.
    const other = [...frames.slice(0, 9), ...framesAfter(positionAfter(frames[8]!), 31, 99)]
    for (const partBytesMax of [8 * frames[0]!.bytes.length, 1 << 20]) {
      const { end, patched } = fetching(log, peerWith(other), { partBytesMax })
      expect(await end).toBe('differs')
      expect(patched).toEqual([])
      expect(ranges(log)).toEqual([[11, 30]])
    }
  })

  test.each([
    [10, 11],
    [20, 21],
  ])('whose end the leader lacks, committed up to %i, begins at %i afterwards', async (commit, first) => {
    const { log, frames } = await damagedLog()
    const leader = peerWith([...frames.slice(0, 19), ...framesAfter(positionAfter(frames[18]!), 20, 99, 3)])
    const source: HoleSource = { ask: request => leader.ask({ ...request, bytesMax: 4 * PAYLOAD_BYTES }) }
    await fetchCommittedParts({ log, source, patched: () => undefined }, log.holes[0]!, { ...PARTIAL, commit })
    expect(ranges(log)).toEqual([[first, 30]])
  })

  test.each([
    [false, 11],
    [true, 14],
  ])('is partly filled by an older peer only if that leads: %s', async (isSourceLeader, first) => {
    const { log, frames } = await damagedLog()
    const source = peerWith(frames, request =>
      request === 1 ? { status: 'frames', frames: frames.slice(9, 12) } : { status: 'damaged' },
    )
    await fetchCommittedParts({ log, source, patched: () => undefined }, log.holes[0]!, { ...PARTIAL, isSourceLeader })
    expect(ranges(log)).toEqual([[first, 30]])
  })

  test.each([
    [19, 30],
    [20, 15],
  ])('whose start no peer has ends, at feature level %i, at entry %i', async (featureLevel, last) => {
    const { log, frames } = await damagedLog()
    const source: HoleSource = { ask: request => peerWith(frames).ask({ ...request, first: 16 }) }
    await fetchCommittedParts({ log, source, patched: () => undefined }, log.holes[0]!, { ...PARTIAL, featureLevel })
    expect(ranges(log)).toEqual([[11, last]])
  })

  test('is not patched with frames that were verified for an earlier hole at the same indexes', async () => {
    const { log, frames } = await damagedLog()
    const other = framesAfter(positionAfter(frames[8]!), 20, 99)
    const earlier = { ...log.holes[0]!, last: positionAfter(other.at(-1)!) }
    const options = { log, source: peerWith(other), patched: () => undefined, partBytesMax: 8 * PAYLOAD_BYTES }
    expect(await fetchHole(options, earlier)).toBe('gone')
    expect(ranges(log)).toEqual([[11, 30]])
  })

  test('is not touched by frames that do not join its start', async () => {
    const { log, frames } = await damagedLog()
    const other = framesAfter({ ...positionAfter(frames[8]!), chain: 5 }, 20, 9)
    expect(await fetching(log, peerWith(other)).end).toBe('differs')
    expect(ranges(log)).toEqual([[11, 30]])
  })

  test('keeps its filled parts when the peer’s answers change, and accepts nothing else from it', async () => {
    const { log, frames } = await damagedLog()
    const partBytesMax = 8 * frames[0]!.bytes.length
    const other = framesAfter(positionAfter(frames[16]!), 12, 99)
    // Three requests to follow the chain, one for the first part; then the answers differ.
    const peer = peerWith(frames, question => (question === 5 ? { status: 'frames', frames: other } : undefined))
    const { end, patched } = fetching(log, peer, { partBytesMax })
    expect(await end).toBe('differs')
    expect(patched).toEqual([[11, 12, 13, 14, 15, 16, 17, 18]])
    expect(ranges(log)).toEqual([[19, 30]])
    expect(await fetching(log, peerWith(frames)).end).toBe('repaired')
    expect(log.holes).toEqual([])
  })

  test('that was replaced meanwhile is not patched', async () => {
    const { log, frames } = await damagedLog()
    const replacement = framesAfter(positionAfter(frames[8]!), 25, 50, 3)
    const peer = peerWith(frames, () => {
      log.write({ frames: replacement, commit: 10 }, () => undefined)
      return undefined
    })
    expect(await fetching(log, peer).end).toBe('gone')
    expect(await log.read(11, 12, 1)).toEqual([replacement[0]])
  })

  test.each(['busy', 'absent', 'damaged', 'differs'] as const)('stays where a peer answers %s', async status => {
    const { log, frames } = await damagedLog()
    expect(
      await fetching(
        log,
        peerWith(frames, () => ({ status })),
      ).end,
    ).toBe(status)
    expect(
      await fetching(
        log,
        peerWith(frames, () => ({ status: 'frames', frames: [] })),
      ).end,
    ).toBe('absent')
    expect(ranges(log)).toEqual([[11, 30]])
  })
})
