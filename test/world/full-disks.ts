/** Schedules in which a node's own files fill its disk, and a deletion has to free it. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { text } from '@millrace/client'
import type { SimulatedWorld } from '../../packages/testkit/src/world/index.ts'
import { startCluster } from '../end-to-end/testkit.ts'

const MIB = 2 ** 20
const RESERVE_BYTES = 64 * MIB
/** Space for the ballast, the journal and about thirty scheduled records. */
const SPACE_BYTES = 22 * MIB
const LARGE = 'x'.repeat(256 * 1_024)
const SMALL = 'y'.repeat(1_000)
/** Enough writers of small records to open the journal. */
const WRITERS = 8
/** One poll of the free space empties the trash, and the next one sees the result. */
const FREED_MS = 3_000

export const FULL_DISKS: Readonly<Record<string, (world: SimulatedWorld) => Promise<void>>> = {
  async 'the deletion of a topic frees a disk that is at its reserve, while the journal is open'(world) {
    const settings = { 'storage.diskReserveBytes': RESERVE_BYTES }
    const cluster = await startCluster({ nodes: 1, secure: false, settings })
    const { dataDir, adminUrl } = cluster.nodes[0]!.layout
    const disk = { freeBytes: RESERVE_BYTES + SPACE_BYTES, countedFolder: dataDir, flushUs: 5_000 }
    Object.assign(world.host('node-1'), disk)
    const accepts = async (): Promise<boolean> =>
      /^millrace_accepts_appends\S* 1$/m.test(await (await cluster.fetch(`${adminUrl}/metrics`)).text())
    const client = cluster.connect()
    await client.topics.create('later', { partitions: 1 })
    await client.topics.create('busy', { partitions: WRITERS })
    const [later, busy] = [client.topic('later', { value: text }), client.topic('busy', { value: text })]
    const write = async (partition: number): Promise<void> => {
      for (;;) await Promise.allSettled([busy.append({ partition, value: SMALL }), sleep(25)])
    }
    for (let partition = 0; partition < WRITERS; partition++) void write(partition)
    await sleep(1_500)
    const schedule = () => Promise.allSettled([later.schedule({ value: LARGE, delayMs: 3_600_000 })])
    // A refusal may end at the next poll, when the journal gives up its space.
    while (await accepts()) {
      while (await accepts()) await Promise.race([schedule(), sleep(200)])
      await sleep(1_500)
    }
    await client.topics.delete('later')
    await sleep(FREED_MS)
    assert.ok(await accepts(), 'appends are still refused')
  },
}
