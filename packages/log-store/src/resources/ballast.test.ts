/**
 * Space held back for quotas, which do not show in the free space: it is released when the quota is used up, and
 * appends continue when there is space again.
 */
import { expect, test } from 'vitest'
import type { LogStore } from '../contract/log-store.ts'
import { FaultDisk, ManualClock, openOn, seededRandom, TestLog, testBase, written } from '../testing/index.ts'
import { BALLAST_FILE_NAME } from './ballast.ts'
import type { SpaceChange } from './space-watch.ts'

const MIB = 1_048_576
const QUOTA_BYTES = 3 * MIB

class Quota {
  readonly disk = new FaultDisk(seededRandom(1))
  readonly clock = new ManualClock()
  readonly changes: SpaceChange[] = []
  bytes = QUOTA_BYTES

  constructor() {
    this.disk.faults.failing = (operation, path) => {
      const wanted = path.includes(BALLAST_FILE_NAME) ? MIB : 0
      return operation === 'writev' && this.used() + wanted >= this.bytes ? 'EDQUOT' : undefined
    }
  }

  used(): number {
    return this.disk.files().reduce((sum, path) => sum + this.disk.contentOf(path).length, 0)
  }

  open(): Promise<LogStore> {
    return openOn(this.disk, {
      clock: this.clock,
      ballastBytes: MIB,
      diskReserveBytes: 1,
      onProblem: () => undefined,
      onSpaceChange: change => void this.changes.push(change),
    })
  }

  /** Advances the clock until `work` is done. */
  async over(work: Promise<void>): Promise<void> {
    let isDone = false
    const done = work.then(() => {
      isDone = true
    })
    await this.until(() => isDone)
    await done
  }

  /** Advances the clock until `isSo` is true. */
  async until(isSo: () => boolean): Promise<void> {
    for (let second = 0; second < 20 && !isSo(); second++) {
      this.clock.advance(1_000)
      for (let turn = 0; turn < 20; turn++) await new Promise<void>(resolve => setImmediate(resolve))
    }
    expect(isSo()).toBe(true)
  }
}

async function fill(quota: Quota, store: LogStore): Promise<void> {
  const log = await store.create(1, { replicaId: 1, base: testBase() })
  const source = new TestLog(1, log.base)
  while (store.acceptsAppends) {
    await quota.over(written(log, { frames: source.append(1, { payload: new Uint8Array(200_000) }) }))
  }
}

test('when the quota is used up, everything except appends continues, until something is deleted', async () => {
  const quota = new Quota()
  const store = await quota.open()
  await fill(quota, store)
  expect(QUOTA_BYTES - quota.used()).toBeGreaterThan(MIB / 2)
  expect(quota.changes).toMatchObject([{ acceptsAppends: false, reason: 'quota' }])
  const other = await store.create(2, { replicaId: 2, base: testBase() })
  await written(other, { frames: new TestLog(2, other.base).append(1) })
  expect(store.acceptsAppends).toBe(false)
  await store.drop(1)
  await quota.until(() => store.acceptsAppends)
  expect(quota.disk.files().some(path => path.endsWith(`/${BALLAST_FILE_NAME}`))).toBe(true)
  await quota.over(store.close())
})

test('a start checks whether the quota was raised', async () => {
  const quota = new Quota()
  const first = await quota.open()
  await fill(quota, first)
  await quota.over(first.close())
  const second = await quota.open()
  expect(second.acceptsAppends).toBe(false)
  await quota.over(second.close())
  quota.bytes *= 2
  const third = await quota.open()
  expect(third.acceptsAppends).toBe(true)
  await quota.over(third.close())
})

test('the ballast returns when a full disk has room for it again', async () => {
  const quota = new Quota()
  const hasBallast = () => quota.disk.files().includes(`log/${BALLAST_FILE_NAME}`)
  const store = await quota.open()
  const log = await store.create(1, { replicaId: 1, base: testBase() })
  let freeBytes = 0
  quota.disk.freeBytes = async () => freeBytes
  quota.disk.faults.failing = operation => (operation === 'writev' && hasBallast() ? 'ENOSPC' : undefined)
  await quota.over(written(log, { frames: new TestLog(1, log.base).append(1) }))
  await quota.until(() => !store.acceptsAppends)
  quota.disk.faults.failing = () => undefined
  freeBytes = MIB / 2
  await quota.until(() => store.acceptsAppends)
  expect(hasBallast()).toBe(false)
  freeBytes = 2 * MIB
  await quota.until(hasBallast)
  await quota.over(store.close())
})

test('the ballast returns if the disk was full only between two measurements', async () => {
  const quota = new Quota()
  const hasBallast = () => quota.disk.files().includes(`log/${BALLAST_FILE_NAME}`)
  const store = await quota.open()
  const log = await store.create(1, { replicaId: 1, base: testBase() })
  let failures = 0
  quota.disk.faults.failing = operation => (operation === 'writev' && failures++ === 0 ? 'ENOSPC' : undefined)
  const write = written(log, { frames: new TestLog(1, log.base).append(1) })
  await quota.until(() => !hasBallast())
  await quota.over(write)
  await quota.until(hasBallast)
  await quota.over(store.close())
})
