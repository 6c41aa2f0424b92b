/** Free space: the reserve when appends are faster than the measurements, and file systems that cannot be measured. */
import { expect, test } from 'vitest'
import { FaultDisk, ManualClock, openOn, seededRandom, TestLog, testBase, written } from '../testing/index.ts'
import type { SpaceChange } from './space-watch.ts'

const KIB = 1_024
const DISK_BYTES = 1_024 * KIB
const RESERVE_BYTES = 256 * KIB

async function turn(): Promise<void> {
  await new Promise<void>(resolve => setImmediate(resolve))
}

test('appends within one interval leave the reserve intact', async () => {
  const disk = new FaultDisk(seededRandom(1))
  const clock = new ManualClock()
  const changes: SpaceChange[] = []
  let others = 0
  const used = (): number => disk.files().reduce((sum, path) => sum + disk.contentOf(path).length, others)
  disk.freeBytes = async () => DISK_BYTES - used()
  const store = await openOn(disk, {
    clock,
    diskReserveBytes: RESERVE_BYTES,
    onSpaceChange: change => void changes.push(change),
  })
  const log = await store.create(1, { replicaId: 1, base: testBase() })
  const source = new TestLog(1, log.base)
  const writes: Promise<void>[] = []
  while (store.acceptsAppends && writes.length < 200) {
    writes.push(written(log, { frames: source.append(1, { payload: new Uint8Array(8 * KIB) }) }))
    // Some writes wait for each other, like those of several clients.
    if (writes.length % 3 === 0) await turn()
  }
  await Promise.all(writes)
  expect(DISK_BYTES - used()).toBeGreaterThan(RESERVE_BYTES - 32 * KIB)
  expect(DISK_BYTES - used()).toBeLessThan(RESERVE_BYTES + 64 * KIB)
  expect(changes).toMatchObject([{ acceptsAppends: false, reserveBytes: RESERVE_BYTES, reason: 'reserve' }])

  others = -DISK_BYTES / 2
  clock.advance(1_000)
  await turn()
  expect(changes).toMatchObject([{ acceptsAppends: false }, { acceptsAppends: true }])
  await store.close()
})

test('refuses appends while free space cannot be measured, and reports that once', async () => {
  const disk = new FaultDisk(seededRandom(1))
  const clock = new ManualClock()
  const problems: string[] = []
  const store = await openOn(disk, {
    clock,
    diskReserveBytes: 1,
    onProblem: ({ message }) => void problems.push(message),
  })
  const freeBytes = disk.freeBytes.bind(disk)
  disk.freeBytes = () => Promise.reject(new Error('EIO: statfs'))
  for (let second = 0; second < 3; second++) {
    clock.advance(1_000)
    await turn()
  }
  expect(store.acceptsAppends).toBe(false)
  expect(problems).toEqual([expect.stringMatching(/how much space is free for log \(EIO: statfs\)/)])
  disk.freeBytes = freeBytes
  clock.advance(1_000)
  await turn()
  expect(store.acceptsAppends).toBe(true)
  await store.close()
})

test('stops measuring when the store cannot be opened', async () => {
  const disk = new FaultDisk(seededRandom(1))
  const clock = new ManualClock()
  disk.faults.failing = (_, path) => (path.endsWith('votes') ? 'EIO' : undefined)
  await expect(openOn(disk, { clock })).rejects.toThrow('EIO')
  let questions = 0
  disk.freeBytes = async () => ++questions
  clock.advance(1_000)
  await turn()
  expect(questions).toBe(0)
})
