/** Missing segment files become a hole, and replaced entries never come back. */
import type { Frame } from '@millrace/record'
import { expect, test } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import { LogDamaged } from '../contract/log-error.ts'
import type { GroupLog, LogStore } from '../contract/log-store.ts'
import { FaultDisk, openOn, type Random, seededRandom, TestLog, testBase, written } from '../testing/index.ts'

const GROUP = 3
const SEEDS = 60
const OPTIONS = { segmentBytesMax: 1_500, tailCacheBytesMax: 0 }

interface History {
  readonly disk: FaultDisk
  readonly frames: readonly Frame[]
}

/** Creates a log with many segments. Again and again, uncommitted entries were replaced and the process was killed. */
async function history(random: Random, seed: number): Promise<History> {
  let disk = new FaultDisk(seededRandom(seed))
  let store = await openOn(disk, OPTIONS)
  let log = await store.create(GROUP, { replicaId: 9, base: testBase() })
  let frames: Frame[] = []
  let commit = 1
  let term = 1
  for (let round = 0; round < 24; round++) {
    const luck = random()
    let kept = frames.length
    if (luck < 0.2) {
      term++
      kept = commit - 1 + Math.floor(random() * (frames.length + 2 - commit))
    } else if (luck < 0.3) {
      disk = disk.kill()
      store = await openOn(disk, OPTIONS)
      log = only(store)
    }
    const after = kept === 0 ? testBase() : positionAfter(frames[kept - 1]!)
    const payload = new Uint8Array(300 + Math.floor(random() * 600)).fill(round)
    const fresh = new TestLog(GROUP, after).append(1 + Math.floor(random() * 3), { payload, term })
    if (random() < 0.6) commit += Math.floor(random() * (after.index + 1 - commit))
    await written(log, { frames: fresh, commit, ballot: { term, vote: 0 } })
    frames = [...frames.slice(0, kept), ...fresh]
  }
  await store.close()
  return { disk, frames }
}

function only(store: LogStore): GroupLog {
  expect(store.refused()).toEqual([])
  return store.groups()[0]!
}

/** Names of segment files, sorted by generation and base. */
function segmentsOf(disk: FaultDisk): string[] {
  const names = disk.files(`log/groups/${GROUP}/`).filter(path => path.endsWith('.log'))
  return names.toSorted((a, b) => a.slice(-12).localeCompare(b.slice(-12)) || a.localeCompare(b))
}

/** Checks that each entry is correct or in a hole. @returns how many can be read */
async function readable(log: GroupLog, frames: readonly Frame[]): Promise<number> {
  let count = 0
  for (const frame of frames) {
    const { index } = frame.header
    try {
      const [found] = await log.read(index, index + 1, 1)
      expect(Buffer.from(found!.bytes).equals(frame.bytes), `entry ${index}`).toBe(true)
      count++
    } catch (error) {
      if (!(error instanceof LogDamaged)) throw error
    }
  }
  return count
}

test('a missing sealed segment is a hole that a patch fills permanently', {
  tags: ['slow'],
  timeout: 120_000,
}, async () => {
  let [holes, missing] = [0, 0]
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = seededRandom(seed)
    const { disk, frames } = await history(random, seed)
    const sealed = segmentsOf(disk).slice(0, -1)
    const gone = sealed.filter(() => random() < 0.4)
    for (const path of gone) disk.replace(path, null)
    try {
      const store = await openOn(disk, OPTIONS)
      const log = only(store)
      expect(log.end).toMatchObject(positionAfter(frames.at(-1)!))
      expect(log.recovered.uncertainUntil).toBe(undefined)
      const found = await readable(log, frames)
      expect(found < frames.length).toBe(log.holes.length > 0)
      missing += gone.length
      for (const { before, last } of log.holes) {
        holes++
        expect(await log.patch(frames.slice(before.index - 1, last.index - 1))).toBe(true)
      }
      expect(await readable(log, frames)).toBe(frames.length)
      await store.close()
      const again = await openOn(disk, OPTIONS)
      expect(only(again).holes).toEqual([])
      expect(await readable(only(again), frames)).toBe(frames.length)
      await again.close()
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error })
    }
  }
  expect(missing).toBeGreaterThan(SEEDS)
  expect(holes).toBeGreaterThan(SEEDS / 2)
})

test('without the newest segment, the end is uncertain and the durable entries are fetched again', {
  tags: ['slow'],
}, async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { disk, frames } = await history(seededRandom(seed), seed)
    disk.replace(segmentsOf(disk).at(-1)!, null)
    const { recovered } = only(await openOn(disk, OPTIONS))
    expect(recovered.uncertainUntil, `seed ${seed}`).toMatchObject({ index: frames.at(-1)!.header.index })
  }
})

test('the log continues after a missing segment and can be trimmed past it', async () => {
  const disk = new FaultDisk(seededRandom(2))
  const store = await openOn(disk, OPTIONS)
  const log = await store.create(GROUP, { replicaId: 9, base: testBase() })
  const source = new TestLog(GROUP, log.base)
  const frames: Frame[] = []
  const append = async (to: GroupLog): Promise<void> => {
    const fresh = source.append(2, { payload: new Uint8Array(900) })
    frames.push(...fresh)
    await written(to, { frames: fresh, commit: fresh[0]!.header.index - 1 })
  }
  for (let round = 0; round < 4; round++) await append(log)
  await store.close()
  disk.replace(segmentsOf(disk)[1]!, null)
  const next = await openOn(disk, OPTIONS)
  const holed = only(next)
  expect(holed.holes).toMatchObject([{ before: { index: 3 }, last: { index: 5 } }])
  await append(holed)
  await append(holed)
  expect(await readable(holed, frames)).toBe(frames.length - 2)
  await holed.trimPrefix({ ...testBase(), ...positionAfter(frames[5]!) })
  expect(holed.holes).toEqual([])
  await next.close()
  const last = only(await openOn(disk, OPTIONS))
  expect(last.holes).toEqual([])
  expect(await readable(last, frames.slice(6))).toBe(frames.length - 6)
})
