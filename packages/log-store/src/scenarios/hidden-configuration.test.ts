/**
 * Configuration 6 is in a hole, and configuration 11 is not committed. Until entry 6 is repaired, every recovery must
 * report that the configuration in force is unknown.
 */
import { FrameKind } from '@millrace/record'
import { describe, expect, test } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import type { GroupLog } from '../contract/log-store.ts'
import { judgeUnreadConfiguration } from '../recovery/recovery-table.ts'
import { FaultDisk, openOn, seededRandom, TestLog, testBase, written } from '../testing/index.ts'

const GROUP = 7
const COMMIT = 10
const ONE_SEGMENT = 1 << 28
const source = new TestLog(GROUP, testBase())
const change = () => source.next({ kind: FrameKind.configuration })
const frames = [...source.append(4), change(), ...source.append(4), change(), ...source.append(2)]
const positionAt = (index: number) => positionAfter(frames[index - 2]!)

async function diskWith(roundEnds: readonly number[]): Promise<FaultDisk> {
  const disk = new FaultDisk(seededRandom(1))
  const store = await openOn(disk, { segmentBytesMax: 1 << 20 })
  const log = await store.create(GROUP, { replicaId: 1, base: testBase() })
  for (const end of roundEnds) {
    const { index } = log.end
    await written(log, { frames: frames.slice(index - 1, end - 1), commit: Math.min(index, COMMIT) })
  }
  await store.close()
  return disk
}

/**
 * Destroys a round from an entry on, in the oldest file of a kind.
 * @returns a function that restores the file
 */
function damage(disk: FaultDisk, index: number, extension = '.log'): () => void {
  const path = disk
    .files()
    .toSorted()
    .find(file => file.endsWith(extension))!
  const intact = Buffer.from(disk.contentOf(path))
  const bytes = Buffer.from(intact)
  for (let at = bytes.indexOf(frames[index - 2]!.bytes), next = index - 2; next < frames.length; next++) {
    if (intact.indexOf(frames[next]!.bytes) !== at) break
    bytes[at]! ^= 1
    at += frames[next]!.bytes.length
  }
  disk.replace(path, bytes)
  return () => disk.replace(path, intact)
}

/** By default every append starts a segment, so that recovery does not scan the damaged one anyway. */
async function afterRestart(disk: FaultDisk, use: (log: GroupLog) => unknown, segmentBytesMax = 1): Promise<void> {
  const store = await openOn(disk, { segmentBytesMax })
  expect(store.refused()).toEqual([])
  await use(store.groups()[0]!)
  await store.close()
}

const expectHidden = ({ recovered }: GroupLog) => expect(recovered.unreadConfiguration).toBeGreaterThanOrEqual(6)

function expectKnown({ recovered }: GroupLog): void {
  expect(recovered.unreadConfiguration).toBeUndefined()
  expect(recovered.configurations[0]?.header.index).toBe(6)
}

async function patchFrom(log: GroupLog, first: number, last = log.holes[0]!.last.index): Promise<void> {
  expect(await log.patch(frames.slice(first - 2, last - 1), positionAt(last), positionAt(first - 1))).toBe(true)
}

const STEPS = {
  patchEnd: (log: GroupLog) => patchFrom(log, 8),
  patchMiddle: (log: GroupLog) => patchFrom(log, 8, COMMIT),
  append: (log: GroupLog) => written(log, { frames: new TestLog(GROUP, log.end).append(1), commit: COMMIT }),
  replace: (log: GroupLog) =>
    written(log, { frames: new TestLog(GROUP, positionAt(COMMIT)).append(2, { term: 3 }), commit: COMMIT }),
}

describe.each([10, 11])('with a hole from entry 5 to %i', last => {
  test.for<(keyof typeof STEPS)[]>([
    ['append'],
    ['patchEnd'],
    ['append', 'patchEnd'],
    ['patchEnd', 'append'],
    ['patchMiddle', 'replace'],
  ])('the configuration stays hidden until it is repaired (steps %#)', async steps => {
    const disk = await diskWith([4, last, 12, 13])
    damage(disk, 5)
    for (const step of steps) {
      await afterRestart(disk, STEPS[step])
      await afterRestart(disk, expectHidden)
    }
    await afterRestart(disk, log => patchFrom(log, 5))
    await afterRestart(disk, expectKnown)
  })
})

test('a second hole hides a configuration that was appended while the first was hidden', async () => {
  const disk = await diskWith([4, 8, 9, 10])
  damage(disk, 5)
  const store = await openOn(disk, { segmentBytesMax: 1 << 20 })
  for (const frame of frames.slice(9)) await written(store.groups()[0]!, { frames: [frame], commit: COMMIT })
  await store.close()
  damage(disk, 11)
  const again = await openOn(disk)
  expect(again.groups()[0]!.recovered.unreadConfiguration).toBe(11)
  await again.close()
})

test('the configuration stays hidden after the index file of a large segment was saved without it', async () => {
  const disk = await diskWith([4, 10, 11])
  const fill = async (log: GroupLog) => {
    const large = new TestLog(GROUP, log.end).append(40, { payload: new Uint8Array(500_000) })
    for (const frame of large) await written(log, { frames: [frame], commit: COMMIT })
  }
  await afterRestart(disk, fill, ONE_SEGMENT)
  damage(disk, 6)
  await afterRestart(disk, expectHidden)
  await afterRestart(disk, expectHidden)
})

test('the repaired configuration survives damage to its patch', async () => {
  const disk = await diskWith([4, 10, 12, 13])
  damage(disk, 5)
  await afterRestart(disk, STEPS.append)
  await afterRestart(disk, log => patchFrom(log, 5))
  await afterRestart(disk, STEPS.append, ONE_SEGMENT)
  damage(disk, 6, '.patch')
  await afterRestart(disk, expectKnown)
})

test('the configuration is known again after the damaged file was restored', async () => {
  const disk = await diskWith([4, 10, 12, 13])
  const restore = damage(disk, 5)
  await afterRestart(disk, STEPS.replace)
  restore()
  await afterRestart(disk, expectKnown)
  await afterRestart(disk, STEPS.append, ONE_SEGMENT)
  await afterRestart(disk, expectKnown)
})

test('a log is refused if no hole explains its missing configuration', () => {
  const holes = [{ before: positionAt(4), last: positionAt(6) }]
  const judge = (named: number, newestInForce: number) =>
    judgeUnreadConfiguration({ named, newestInForce, holes, wasInHole: false })
  expect([judge(4, 1), judge(8, 7), judge(8, 1), judge(8, 9)]).toEqual(['refuse', 'refuse', 'log', 'log'])
})
