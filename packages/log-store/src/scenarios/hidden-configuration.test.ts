/**
 * Configuration 6 is in a hole, and configuration 11 is not committed. Until entry 6 is repaired, every recovery must
 * report that the configuration in force is unknown.
 */
import { FrameKind } from '@millrace/record'
import { describe, expect, test } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import type { GroupLog } from '../contract/log-store.ts'
import { FaultDisk, openOn, seededRandom, TestLog, testBase, written } from '../testing/index.ts'

const GROUP = 7
const COMMIT = 10
const source = new TestLog(GROUP, testBase())
const change = () => source.next({ kind: FrameKind.configuration })
const frames = [...source.append(4), change(), ...source.append(4), change(), ...source.append(2)]
const positionAt = (index: number) => positionAfter(frames[index - 2]!)

async function diskWithHole(roundEnds: readonly number[]): Promise<FaultDisk> {
  const disk = new FaultDisk(seededRandom(1))
  const store = await openOn(disk, { segmentBytesMax: 1 << 20 })
  const log = await store.create(GROUP, { replicaId: 1, base: testBase() })
  for (const end of roundEnds) {
    const { index } = log.end
    await written(log, { frames: frames.slice(index - 1, end - 1), commit: Math.min(index, COMMIT) })
  }
  await store.close()
  damage(disk, 5)
  return disk
}

function damage(disk: FaultDisk, index: number): void {
  const path = disk.files().find(file => file.endsWith('.log'))!
  const bytes = Buffer.from(disk.contentOf(path))
  bytes[bytes.indexOf(frames[index - 2]!.bytes)]! ^= 1
  disk.replace(path, bytes)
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
    const disk = await diskWithHole([4, last, 12, 13])
    const afterRestart = async (use: (log: GroupLog) => unknown) => {
      // Every append starts a segment, so that recovery does not scan the damaged one anyway.
      const store = await openOn(disk, { segmentBytesMax: 1 })
      expect(store.refused()).toEqual([])
      await use(store.groups()[0]!)
      await store.close()
    }
    for (const step of steps) {
      await afterRestart(STEPS[step])
      await afterRestart(log => expect(log.recovered.unreadConfiguration).toBeGreaterThanOrEqual(6))
    }
    await afterRestart(log => patchFrom(log, 5))
    await afterRestart(({ recovered }) => {
      expect(recovered.unreadConfiguration).toBeUndefined()
      expect(recovered.configurations[0]!.header.index).toBe(6)
    })
  })
})

test('a second hole hides a configuration that was appended while the first was hidden', async () => {
  const disk = await diskWithHole([4, 8, 9, 10])
  const store = await openOn(disk, { segmentBytesMax: 1 << 20 })
  for (const frame of frames.slice(9)) await written(store.groups()[0]!, { frames: [frame], commit: COMMIT })
  await store.close()
  damage(disk, 11)
  const again = await openOn(disk)
  expect(again.groups()[0]!.recovered.unreadConfiguration).toBe(11)
  await again.close()
})
