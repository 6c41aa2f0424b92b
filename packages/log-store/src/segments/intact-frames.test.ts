import { FRAME_HEADER_BYTES, type Frame } from '@millrace/record'
import { expect, test } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import { LogDamaged } from '../contract/log-error.ts'
import type { GroupLog } from '../contract/log-store.ts'
import { ROUND_RECORD_BYTES } from '../files/round-record.ts'
import { FaultDisk, openOn, seededRandom, TestLog, testBase, written } from '../testing/index.ts'

const GROUP = 3
const OPTIONS = { segmentBytesMax: 1 << 20, tailCacheBytesMax: 0 }
const IN_HEADER = 40
const IN_RECORD = -ROUND_RECORD_BYTES + 30

/** A flipped bit: the index of an entry, and a position relative to its frame. */
type Flip = readonly [index: number, at: number]

/** Stores entries 2 and 3, then 4 to 9, then the rest as one round each, and opens the log with the damage. */
async function damagedLog(frames: readonly Frame[], flips: readonly Flip[]): Promise<GroupLog> {
  const disk = new FaultDisk(seededRandom(1))
  const store = await openOn(disk, OPTIONS)
  const log = await store.create(GROUP, { replicaId: 1, base: testBase() })
  for (const round of [frames.slice(0, 2), frames.slice(2, 8), frames.slice(8)])
    await written(log, { frames: round, ballot: { term: round.at(-1)!.header.term, vote: 0 } })
  await store.close()
  const path = disk.files().find(file => file.endsWith('.log'))!
  const intact = Buffer.from(disk.contentOf(path))
  const bytes = Buffer.from(intact)
  for (const [index, at] of flips) bytes[intact.indexOf(frames[index - 2]!.bytes) + at]! ^= 1
  disk.replace(path, bytes)
  return (await openOn(disk, OPTIONS)).groups()[0]!
}

/** Reads all entries in order, checks them, and returns the indexes of the unreadable ones. */
async function lostIn(log: GroupLog, frames: readonly Frame[]): Promise<readonly number[]> {
  const lost: number[] = []
  for (const { header, bytes } of frames) {
    try {
      const [frame] = await log.read(header.index, header.index + 1, 1)
      expect(Buffer.from(frame!.bytes).equals(bytes)).toBe(true)
    } catch (error) {
      if (!(error instanceof LogDamaged)) throw error
      lost.push(header.index)
    }
  }
  return lost
}

const plain = new TestLog(GROUP, testBase()).append(9)

test.each<[string, readonly Flip[], readonly number[]]>([
  ['a payload', [[5, FRAME_HEADER_BYTES]], [5]],
  ['a header', [[5, IN_HEADER]], [5]],
  ['the last header', [[9, IN_HEADER]], [9]],
  ['the round record', [[4, IN_RECORD]], []],
  [
    'the round record and a header',
    [
      [4, IN_RECORD],
      [6, IN_HEADER],
    ],
    [6],
  ],
  [
    'two round records',
    [
      [2, IN_RECORD],
      [4, IN_RECORD],
    ],
    [4],
  ],
  [
    'payloads around a header',
    [
      [4, FRAME_HEADER_BYTES],
      [6, IN_HEADER],
      [8, FRAME_HEADER_BYTES],
    ],
    [4, 6, 8],
  ],
  [
    'two headers',
    [
      [5, IN_HEADER],
      [7, IN_HEADER],
    ],
    [5, 6, 7],
  ],
])('damage to %s costs only the frames that cannot be verified, and a patch repairs them', async (_, flips, lost) => {
  const log = await damagedLog(plain, flips)
  expect(await lostIn(log, plain)).toEqual(lost)
  for (const { before, last } of log.holes)
    expect(await log.patch(plain.slice(before.index - 1, last.index - 1))).toBe(true)
  expect(await lostIn(log, plain)).toEqual([])
})

test('the frame after a bad header joins the hole if it has another term', async () => {
  const source = new TestLog(GROUP, testBase())
  const frames = [...source.append(4), ...source.append(5, { term: 2 })]
  const log = await damagedLog(frames, [[5, IN_HEADER]])
  expect(await lostIn(log, frames)).toEqual([5, 6])
  expect(log.holes).toEqual([{ before: positionAfter(frames[2]!), last: positionAfter(frames[4]!) }])
})

test.each([5, 9])('frames that the payload of entry %i imitates are not read', async index => {
  const source = new TestLog(GROUP, testBase())
  const frames = source.append(index - 2)
  const imitations = new TestLog(GROUP, source.position).append(10 - index, { payload: Buffer.from('imitated') })
  frames.push(source.next({ payload: Buffer.concat(imitations.map(({ bytes }) => bytes)) }))
  frames.push(...source.append(10 - index))
  expect(await lostIn(await damagedLog(frames, [[index, IN_HEADER]]), frames)).toEqual([index])
})
