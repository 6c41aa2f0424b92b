/** The folder `keys` of a node is derived from the log: whatever happens to it, calls by key answer as the log says. */
import { cpSync, globSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from '@millrace/client'
import { expect, it } from 'vitest'
import { startCluster, temporaryFolder } from '../base/testkit.ts'

const KEYS = 20_000
/** Enough for two tables, and a rest that is in memory only. */
const RECORDS = 130_000
const CALL_RECORDS = 1_000
const SAMPLE = ['first', 'key-0', 'key-7777', `key-${KEYS - 1}`]

it('calls by key are right after kill -9, and after the folder keys was deleted, damaged or replaced', async () => {
  await using cluster = await startCluster({ nodes: 1, secure: false })
  using copy = temporaryFolder('keys')
  const node = cluster.nodes[0]!
  const folder = join(node.layout.dataDir, 'keys')
  const tables = (): string[] => globSync(join(folder, '*/*.keys'))
  await using client = cluster.connect({ appendTimeoutMs: 60_000, connectTimeoutMs: 60_000 })
  await client.topics.create('accounts', { partitions: 1, keys: true })
  const topic = client.topic('accounts', { value: text })
  /** The key of each offset. */
  const written: string[] = []

  async function append(keys: readonly string[]): Promise<void> {
    await topic.appendMany(keys.map(key => ({ key, value: '' })))
    written.push(...keys)
  }

  async function fill(records: number): Promise<void> {
    for (let done = 0; done < records; done += CALL_RECORDS)
      await append(Array.from({ length: CALL_RECORDS }, (_, at) => `key-${(done + at) % KEYS}`))
  }

  async function check(when: string): Promise<void> {
    // First a condition, which must not take an index that is incomplete for an empty one.
    const taken = topic.append({ key: 'first', value: '', expect: { keyOffset: 'none' } })
    await expect(taken, when).rejects.toMatchObject({ code: 'EXPECTATION_FAILED', outcome: 'not_stored' })
    for (const key of SAMPLE) {
      const offsets = written.flatMap((other, offset) => (other === key ? [offset] : []))
      expect((await topic.latest(key))?.offset, `${when}: newest of ${key}`).toBe(offsets.at(-1))
      const found: number[] = []
      for await (const { records } of topic.read({ key, from: 'earliest' }))
        for (const { offset } of records) found.push(offset)
      expect(found, `${when}: history of ${key}`).toEqual(offsets)
    }
    expect(await topic.latest('absent'), when).toBeUndefined()
    const appended = await topic.append({ key: 'key-0', value: '', expect: { after: await topic.latest('key-0') } })
    expect(appended.offset, when).toBe(written.push('key-0') - 1)
  }

  await append(['first'])
  await fill(RECORDS / 2)
  await expect.poll(() => tables().length).toBeGreaterThan(0)
  await node.stop()
  cpSync(folder, copy.path, { recursive: true })
  await node.restart()
  await fill(RECORDS / 2)
  await node.crash()
  await node.restart()
  await check('after kill -9')

  const damages: Readonly<Record<string, () => void>> = {
    'with damaged pages': () => {
      for (const path of tables()) invertHalf(path)
    },
    'with a table that is cut': () => {
      const path = tables()[0]!
      truncateSync(path, statSync(path).size - 10)
    },
    'with the folder of an earlier time': () => {
      rmSync(folder, { recursive: true })
      cpSync(copy.path, folder, { recursive: true })
    },
    'with another seed': () => invertHalf(join(folder, 'seed')),
    'without the folder': () => rmSync(folder, { recursive: true }),
  }
  for (const [when, damage] of Object.entries(damages)) {
    await expect.poll(() => tables().length).toBeGreaterThan(0)
    await node.stop()
    damage()
    await node.restart()
    await check(when)
  }
})

/** Inverts the first half of a file. The end of a table stays intact, so only a look-up finds the damage. */
function invertHalf(path: string): void {
  const bytes = readFileSync(path)
  for (let at = 0; at < bytes.length / 2; at++) bytes[at] = ~bytes[at]!
  writeFileSync(path, bytes)
}
