/** Erases two keys of a large partition in turn. The first purge moves the whole log; the second must rewrite only the files with its key. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Topic, text } from '@millrace/client'
import { startCluster } from '@millrace/testkit'
import { builtCli } from './built-program.ts'
import { mebibytes } from './catch-up/promises.ts'
import { describeMachine } from './peers/report.ts'
import { print } from './print.ts'
import { grouped } from './statistics.ts'
import { storedBytes, storedFiles } from './stored-files.ts'
import { untilInterrupted } from './until-interrupted.ts'

const TOPIC = 'people'
const VALUE = 'x'.repeat(4_000)
const CALL_RECORDS = 2_500
/** The records of a key are spread evenly over the partition. */
const RECORDS_PER_KEY = 4
/** The tombstone goes into one further file. */
const NEW_FILES_MAX = RECORDS_PER_KEY + 1

/** `pnpm bench soak --erase [--quick]` */
export async function benchErasure(args: readonly string[]): Promise<void> {
  const records = (args.includes('--quick') ? 200e6 : 10e9) / VALUE.length
  print(describeMachine())
  await untilInterrupted(async signal => {
    await using cluster = await startCluster({ nodes: 1, secure: false, processes: (await builtCli()).LocalCluster })
    await using client = cluster.connect()
    await client.topics.create(TOPIC, { partitions: 1, keys: true })
    const topic = client.topic(TOPIC, { value: text })
    const { dataDir } = cluster.nodes[0]!.layout
    print(`appending ${grouped(records)} records to one partition of one node`)
    await fill(topic, records, signal)
    print(`the partition has ${mebibytes(await storedBytes(dataDir))}`)
    await erase(topic, '1', dataDir, signal)
    const newFiles = await erase(topic, String(records / RECORDS_PER_KEY / 2), dataDir, signal)
    if (newFiles > NEW_FILES_MAX)
      throw new Error(`the second purge has written ${newFiles} files for ${RECORDS_PER_KEY} records`)
    await assertValues(topic, records - 2 * RECORDS_PER_KEY, signal)
  })
}

async function fill(topic: Topic<string>, records: number, signal: AbortSignal): Promise<void> {
  const keys = records / RECORDS_PER_KEY
  for (let sent = 0; sent < records; sent += CALL_RECORDS) {
    signal.throwIfAborted()
    await topic.appendMany(
      Array.from({ length: CALL_RECORDS }, (_, i) => ({ key: String((sent + i) % keys), value: VALUE })),
    )
  }
}

/** @returns the number of new kept files */
async function erase(topic: Topic<string>, key: string, dataDir: string, signal: AbortSignal): Promise<number> {
  const before = await storedFiles(dataDir)
  const startMs = performance.now()
  let peakBytes = 0
  await topic.erase(key, { now: true, signal })
  do {
    await sleep(500, undefined, { signal })
    peakBytes = Math.max(peakBytes, await storedBytes(dataDir))
  } while ((await topic.erasure(key, { signal })).state !== 'done')
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(1)
  const kept = [...(await storedFiles(dataDir)).keys()].filter(name => name.endsWith('.kept'))
  const written = kept.filter(name => !before.has(name)).length
  print(
    `key ${key}: purged in ${seconds} s, ${written} of ${kept.length} files written, at most ${mebibytes(peakBytes)} on disk`,
  )
  return written
}

async function assertValues(topic: Topic<string>, expected: number, signal: AbortSignal): Promise<void> {
  let count = 0
  for await (const { records } of topic.read({ from: 'earliest', signal }))
    count += [...records].filter(({ isTombstone }) => !isTombstone).length
  if (count !== expected) throw new Error(`${count} records are left instead of ${expected}`)
  print(`read back: ${grouped(count)} records`)
}
