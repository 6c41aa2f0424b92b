/** Reads during a trim: the entry is there, or the read reports that it was trimmed. It never reports damage. */
import { setImmediate as turn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import { TRASH_FOLDER } from '../resources/trash.ts'
import {
  FaultDisk,
  openOn,
  readAll,
  runningStore,
  STORE_DIR,
  seededRandom,
  TestLog,
  testBase,
  written,
} from '../testing/index.ts'

const GROUP = 3

test('a read below a base that has just become durable reports COMPACTED', async () => {
  const store = await openOn(new FaultDisk(seededRandom(7)), { tailCacheBytesMax: 0, segmentBytesMax: 2_048 })
  const log = await store.create(GROUP, { replicaId: 1, base: testBase() })
  const frames = new TestLog(GROUP, testBase())
  for (let i = 0; i < 40; i++)
    await written(log, { frames: [frames.next({ payload: new Uint8Array(700) })], commit: 1 })
  const first = log.base.index + 1
  const to = log.end.index - 2
  const [frame] = await log.read(to, to + 1, 1)
  const { term, chain, timestamp } = frame!.header
  const trimming = log.trimPrefix({ ...log.base, index: to, term, chain, timestamp, nextOffset: 0 })
  let isTrimmed = false
  void trimming.then(() => {
    isTrimmed = true
  })
  const outcomes = new Set<string>()
  while (!isTrimmed)
    outcomes.add(
      await log.read(first, first + 1, 1).then(
        () => 'read',
        (error: { code: string }) => error.code,
      ),
    )
  await trimming
  expect([...outcomes]).toEqual(['read', 'COMPACTED'])
  await expect(log.read(first, first + 1, 1)).rejects.toMatchObject({ code: 'COMPACTED' })
  await store.close()
})

/** Lets reads of segments pass, except for one that has to wait before anything is read. */
class ReadGate {
  isHeld = false
  #armed = false
  readonly #opened = Promise.withResolvers<void>()

  constructor(disk: FaultDisk) {
    const open = disk.open.bind(disk)
    disk.open = async (path, mode) => {
      const file = await open(path, mode)
      const read = async (into: Uint8Array, position: number): Promise<number> => {
        if (path.endsWith('.log')) await this.#pass()
        return file.read(into, position)
      }
      return mode === 'read' ? { ...file, read } : file
    }
  }

  holdNext(): void {
    this.#armed = true
  }

  release(): void {
    this.#opened.resolve()
  }

  async #pass(): Promise<void> {
    if (!this.#armed) return
    this.#armed = false
    this.isHeld = true
    await this.#opened.promise
  }
}

test('a read whose segment is trimmed and deleted in the meantime returns the entry that it had found', async () => {
  const running = await runningStore({ segmentBytesMax: 20_000, trashSegmentsMax: 0, tailCacheBytesMax: 0 })
  const { disk, log, source } = running
  const gate = new ReadGate(disk)
  const fill = (): Promise<void> => written(log, { frames: source.append(2, { payload: Buffer.alloc(11_000, 7) }) })
  for (let segment = 0; segment < 3; segment++) await fill()
  const first = log.base.index + 1
  const [last] = await log.read(first + 1, first + 2, 1)
  gate.holdNext()
  const reading = log.read(first, first + 1, 1).then(
    frames => frames.map(({ header }) => header.index),
    (error: { code: string }) => error.code,
  )
  while (!gate.isHeld) await turn()
  await log.trimPrefix({ ...log.base, ...positionAfter(last!) })
  while (disk.files(`${STORE_DIR}/${TRASH_FOLDER}`).length > 0) await turn()
  await fill()
  gate.release()
  expect(await reading).toEqual([first])
  expect((await readAll(log)).length).toBe(log.end.index - log.base.index)
})
