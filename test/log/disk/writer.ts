/**
 * A process that appends, votes, trims and rolls segments in one group until it is stopped. It prints one line per
 * event:
 * `acked INDEX TERM BASE NS` (NS is the time on the clock of `process.hrtime`), `stuck MS`, `problem TEXT`, `fatal
 * TEXT`. The content of an entry depends only on its index, so that another process can check it.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Frame } from '@millrace/record'
import { type GroupLog, type LogStore, openSegmentedLogStore } from '../../../packages/log-store/src/index.ts'
import { TestLog, testBase, written } from '../../../packages/log-store/src/testing/index.ts'

export const WRITER_GROUP = 5
export const WRITER_SEGMENT_BYTES_MAX = 262_144
/** Number of entries that a trim keeps. */
const KEPT_ENTRIES = 200
/** Every fourth turn has four times as many entries: enough for rounds that bypass the page cache. */
const LARGE_TURNS = 4
const POLL_MS = 200

/** The next `count` entries after the position of `source`. They are the same in every process. */
export function entriesAfter(source: TestLog, count: number): Frame[] {
  const frames: Frame[] = []
  for (let made = 0; made < count; made++) {
    const index = source.position.index + 1
    const payload = new Uint8Array(100 + ((index * 7_919) % 9_000)).fill(index)
    frames.push(source.next({ payload }))
  }
  return frames
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

/** One turn of the workload. Its number decides which operations it has. */
async function turn(log: GroupLog, source: TestLog, number: number): Promise<void> {
  const term = log.recovered.ballot.term + number
  const writes: Promise<void>[] = []
  if (number % 5 === 0) writes.push(written(log, { ballot: { term, vote: 1 } }))
  const times = number % LARGE_TURNS === 0 ? LARGE_TURNS : 1
  for (let count = 1; count <= 3; count++) writes.push(written(log, { frames: entriesAfter(source, count * times) }))
  await Promise.all(writes)
  if (number % 40 === 0 && log.end.index - log.base.index > KEPT_ENTRIES * 2) {
    const index = log.end.index - KEPT_ENTRIES
    const [frame] = await log.read(index, index + 1, 1)
    const { term: at, chain, timestamp, baseOffset, recordCount } = frame!.header
    await log.trimPrefix({ ...log.base, index, term: at, chain, timestamp, nextOffset: baseOffset + recordCount })
  }
  const now = process.hrtime.bigint()
  print(`acked ${log.durable.index} ${number % 5 === 0 ? term : term - (number % 5)} ${log.base.index} ${now}`)
}

/** Prints when the disk is stuck, and when the store starts or stops accepting appends. */
function watch(store: LogStore): void {
  let accepts = true
  setInterval(() => {
    const { stuckMs } = store.stats()
    if (stuckMs >= 1_000) print(`stuck ${Math.round(stuckMs)}`)
    if (store.acceptsAppends !== accepts) print(store.acceptsAppends ? 'accepts' : 'refuses')
    accepts = store.acceptsAppends
  }, POLL_MS).unref()
}

async function main(dir: string, diskReserveBytes: number, stopAfter: number, hasJournal: boolean): Promise<void> {
  const store = await openSegmentedLogStore({
    dir,
    diskReserveBytes,
    segmentBytesMax: WRITER_SEGMENT_BYTES_MAX,
    tailCacheBytesMax: 100_000,
    journal: hasJournal ? { savedWritesMin: 0, fileMs: 100 } : undefined,
    ...(diskReserveBytes > 0 ? { trashKeepMs: 500 } : {}),
    onFatal: error => {
      print(`fatal ${error.message}`)
      process.exit(3)
    },
    onProblem: error => print(`problem ${error.message}`),
  })
  const log = store.groups()[0] ?? (await store.create(WRITER_GROUP, { replicaId: 1, base: testBase() }))
  print(`open ${log.end.index}`)
  watch(store)
  const source = new TestLog(WRITER_GROUP, log.end)
  for (let number = 1; number <= stopAfter; number++) {
    // Like a real host, append nothing while the free space is below the reserve.
    do await sleep(0)
    while (diskReserveBytes > 0 && !store.acceptsAppends)
    await turn(log, source, number)
  }
  await store.close()
  print('closed')
}

if (import.meta.main) {
  const [dir = '', diskReserveBytes = '0', stopAfter = '1000000', hasJournal] = process.argv.slice(2)
  await main(dir, Number(diskReserveBytes), Number(stopAfter), hasJournal === 'true')
}
