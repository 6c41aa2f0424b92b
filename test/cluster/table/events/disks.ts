/** Events in which the nodes lack space, or have lost bytes. */
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { MillraceError } from '@millrace/client'
import type { NodeProcess } from '../../../end-to-end/base/testkit.ts'
import type { ClusterEvent } from '../base/parts.ts'
import { readRecords, WAIT_MS } from '../base/records.ts'
import { type Stage, until } from '../base/stage.ts'

/** So many rounds take `streams` to its next chat, and give `flows` two more last records. */
const ROUNDS_BEHIND_DAMAGE = 7

/** Changes the file of a node's settings, for its next start. */
export function changeSettings<T>({ layout }: NodeProcess, change: (settings: T) => void): void {
  const settings: T = JSON.parse(readFileSync(layout.configFile, 'utf8'))
  change(settings)
  writeFileSync(layout.configFile, JSON.stringify(settings))
}

/** The nodes run for a while with a reserve that is larger than any disk, so that the test needs no file system of its own. */
export const diskAtReserve: ClusterEvent = async (stage, programs) => {
  const restartWith = async (reserve: string | undefined): Promise<void> => {
    await stage.cluster.processes.stop(WAIT_MS)
    for (const node of stage.cluster.nodes)
      changeSettings(node, ({ storage }: { storage: object }) => Object.assign(storage, { diskReserveBytes: reserve }))
    await stage.cluster.processes.start()
  }
  await restartWith('1000000GiB')
  for (const node of stage.cluster.nodes)
    await until('appends to be refused', async () => (await stage.metric(node, 'millrace_accepts_appends')) === 0)
  await programs.ask()
  await restartWith(undefined)
}

/**
 * An old record of every topic, also of those of the questions, is damaged on all three disks. The programs go on behind
 * it. In the end it is trimmed away, since the checks read each topic from its start.
 */
export const damagedRange: ClusterEvent = async (stage, programs) => {
  // The first record of a read may be the last one of a quiet partition. Damage there costs each replica its vote.
  const oldestOf = (topic: string) =>
    until(`a record in ${topic}`, async () => {
      const records = await readRecords(stage.client, topic)
      return records.sort((a, b) => a.timestamp - b.timestamp)[0]?.name
    })
  const names = await Promise.all((await stage.client.topics.list()).map(({ name }) => oldestOf(name)))
  await programs.progress(1)
  // Damage costs the rest of its round. The stop ends the round that a checkpoint of the journal makes of these records.
  await stage.cluster.processes.stop(WAIT_MS)
  const toMs = Date.now()
  await stage.cluster.processes.start()
  // The programs must move on first, since a call rightly fails if it needs a damaged record.
  await programs.progress(ROUNDS_BEHIND_DAMAGE)
  await stage.cluster.processes.stop(WAIT_MS)
  for (const { layout } of stage.cluster.nodes) damage(layout.dataDir, names)
  await stage.cluster.processes.start()
  await programs.progress()
  await Promise.all([...stage.topics.keys()].map(topic => trimDamaged(stage, topic)))
  return { fromMs: 0, toMs }
}

/** Reads over HTTP have to name the end of each damaged range, and to serve what lies behind the last one. */
async function trimDamaged(stage: Stage, topic: string): Promise<void> {
  let ranges = 0
  for (const { partition } of (await stage.client.topics.describe(topic)).partitions) {
    const path = `/v1/topics/${topic}/records?partition=${partition}`
    await until(`the rest of ${topic}`, () =>
      stage.http(1, path).catch(async error => {
        if (!(error instanceof MillraceError && error.code === 'RANGE_DAMAGED')) throw error
        ranges++
        await stage.http(1, `${path}&before=${error.details.nextOffset}&force=true`, { method: 'DELETE' })
        throw error
      }),
    )
  }
  if (ranges === 0) throw new Error(`no read of ${topic} has met the damage`)
}

function damage(dataDir: string, names: readonly string[]): void {
  const undamaged = new Set(names)
  for (const file of globSync(join(dataDir, '{log/groups,kept}/**')).filter(path => statSync(path).isFile())) {
    // Every copy, since schedules and results are in a log twice.
    const bytes = readFileSync(file, 'latin1')
    const found = names.filter(name => bytes.includes(`<${name}>`))
    const damaged = found.reduce((text, name) => text.replaceAll(`<${name}>`, `<${name}!`), bytes)
    writeFileSync(file, damaged, 'latin1')
    for (const name of found) undamaged.delete(name)
  }
  if (undamaged.size > 0) throw new Error(`no segment in ${dataDir} has ${[...undamaged].join(', ')}`)
}
