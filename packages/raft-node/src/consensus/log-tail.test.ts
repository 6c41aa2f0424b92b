import type { Configuration, Entry } from '@millrace/raft-core'
import { type Frame, FrameKind, sealFrame } from '@millrace/record'
import { expect, test } from 'vitest'
import { type EntryPayload, entryOfFrame, plainBody } from '../group/entry-frame.ts'
import type { GroupConfiguration } from '../group/group-handle.ts'
import { type EntryTime, LogTail } from './log-tail.ts'

const BASE = { index: 1, term: 1, chain: 77, timestamp: 1_000, nextOffset: 0 }
const NOBODY = (configuration: Configuration): GroupConfiguration => ({ ...configuration, places: [] })

const at = (nowMs: number): EntryTime => ({ nowMs, mayGoBack: false })

/** A log of one-record frames with the given terms, from index 2 on. */
function framesOf(terms: readonly number[], text = 'x'): Frame[] {
  const frames: Frame[] = []
  let chain = BASE.chain
  for (const [i, term] of terms.entries()) {
    const body = { ...plainBody(FrameKind.records, new TextEncoder().encode(`${text}${i}`)), recordCount: 1 }
    const at = { group: 7, index: 2 + i, term, baseOffset: i, timestamp: 1_000 + i, previousChain: chain }
    const frame = sealFrame(body, at)
    chain = frame.header.chain
    frames.push(frame)
  }
  return frames
}

function tailWith(frames: readonly Frame[]): LogTail {
  const tail = new LogTail(7, BASE)
  for (const frame of frames) tail.append(frame)
  return tail
}

function check(
  tail: LogTail,
  frames: readonly Frame[],
  from: number,
  prevTerm: number,
  commit = 1,
): string | undefined {
  const append = { prevIndex: from - 1, prevTerm, entries: frames.slice(from - 2).map(entryOfFrame) }
  const fork = tail.forkIn(append, commit)
  return tail.check(append.prevIndex, append.entries) ?? (fork === undefined ? undefined : `fork at ${fork}`)
}

test('seals entries in order: dense offsets, chained, timestamps that never go back', () => {
  const tail = new LogTail(7, { ...BASE, timestamp: 5_000 })
  const entries = [3, 0, 2].map((recordCount, i): Entry<EntryPayload> => {
    const kind = recordCount === 0 ? FrameKind.command : FrameKind.records
    const body = { ...plainBody(kind, new Uint8Array(5)), recordCount }
    return { index: 2 + i, term: 3, kind: 'normal', size: 112, payload: body }
  })
  const frames = [tail.seal(entries[0]!, at(4_000), NOBODY), tail.seal(entries[1]!, at(6_000.7), NOBODY)]
  frames.push(tail.seal(entries[2]!, at(5_500), NOBODY))
  expect(frames.map(frame => frame.header.baseOffset)).toEqual([0, 3, 3])
  expect(frames.map(frame => frame.header.timestamp)).toEqual([5_000, 6_000, 6_000])
  expect(entries.map(entry => entry.payload)).toEqual(frames)
  expect(tail.nextOffset).toBe(5)
  expect(new LogTail(7, BASE).check(1, entries)).toBeUndefined()
  expect(() => tail.seal(entries[2]!, at(1), NOBODY)).toThrow('sealed after 4')
})

test('an entry after one with a time in the future gets the right time, if every replica accepts that', () => {
  const tail = new LogTail(7, { ...BASE, timestamp: 900_000 })
  const entries = [0, 1, 2, 3].map((i): Entry<EntryPayload> => {
    const payload = plainBody(FrameKind.command, new Uint8Array(5))
    return { index: 2 + i, term: 3, kind: 'normal', size: 112, payload }
  })
  const times = [at(20_000), { nowMs: 20_000, mayGoBack: true }, { nowMs: 19_000, mayGoBack: true }, at(21_000)]
  const frames = entries.map((entry, i) => tail.seal(entry, times[i]!, NOBODY))
  // The clock of the next leader may be behind that of the last one, and right.
  expect(frames.map(frame => frame.header.timestamp)).toEqual([900_000, 20_000, 20_000, 21_000])
  expect(new LogTail(7, BASE).check(1, entries)).toBeUndefined()
})

test('frames that continue the log are accepted, and so is a message that begins earlier or is known already', () => {
  const frames = framesOf([1, 1, 2, 2, 2])
  const tail = tailWith(frames.slice(0, 3))
  expect(check(tail, frames, 5, 2)).toBeUndefined()
  expect(check(tail, frames, 2, 1)).toBeUndefined()
  expect(check(tail, frames.slice(0, 2), 2, 1)).toBeUndefined()
})

test('a frame that does not join is refused with the reason', () => {
  const frames = framesOf([1, 1, 2, 2, 2])
  const tail = tailWith(frames.slice(0, 3))
  const foreign = framesOf([1, 1, 2, 2, 2], 'y')
  expect(check(tail, foreign, 5, 2)).toBe('fork at 4')
  expect(check(tail, [...frames.slice(0, 4), foreign[4]!], 5, 2)).toContain('chain does not join the frame before')
  expect(tail.check(4, [frames[4]!].map(entryOfFrame))).toContain('frame says index 6')
  const other = new LogTail(8, BASE)
  expect(other.check(1, frames.map(entryOfFrame))).toContain('belongs to group 7')
  const bytes = Uint8Array.from(frames[3]!.bytes)
  bytes[105]! ^= 1
  const bad = entryOfFrame({ header: frames[3]!.header, bytes })
  expect(tail.check(4, [bad])).toContain('payload checksum does not match')
})

test('frames of another term may replace a divergent tail: the core decides', () => {
  const frames = framesOf([1, 1, 2, 2])
  const tail = tailWith(frames)
  const newer = framesOf([1, 1, 3, 3, 3])
  expect(check(tail, newer, 4, 1)).toBeUndefined()
  // Where the terms at the previous index differ, the core refuses the message, with any chain.
  expect(check(tail, newer, 5, 3)).toBeUndefined()
  for (const frame of newer.slice(2)) tail.append(frame)
  expect(tail.lastIndex).toBe(6)
  expect(tail.lastTerm).toBe(3)
  expect(() => tail.append(frames[0]!)).not.toThrow()
})

test('a conflict is a fork if the entry is committed, or has the same term', () => {
  const frames = framesOf([1, 1, 2, 2])
  const tail = tailWith(frames)
  const newer = framesOf([1, 1, 3, 3, 3])
  expect(check(tail, newer, 4, 1, 3)).toBeUndefined()
  expect(check(tail, newer, 4, 1, 4)).toBe('fork at 4')
  expect(check(tail, newer, 5, 3, 4)).toBe('fork at 4')
  expect(check(tail, framesOf([1, 1], 'y'), 2, 1)).toBe('fork at 2')
})

test('a long committed log keeps only replaceable positions, and still checks messages that begin before them', () => {
  const frames = framesOf(new Array<number>(3_000).fill(1))
  const tail = tailWith(frames)
  tail.committed(2_500)
  expect(check(tail, frames, 2_000, 1)).toBeUndefined()
  expect(check(tail, framesOf(new Array<number>(3_000).fill(1), 'z'), 2_000, 1)).toBe('fork at 2500')
  expect(() => tail.append(frames[100]!)).toThrow('outside')
})
