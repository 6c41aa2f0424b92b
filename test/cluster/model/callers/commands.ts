/** The calls of an operator, which use the command or look into the folders of the nodes. */
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import type { ErasureStatus } from '@millrace/client'
import { listSeries, restorableCuts } from '../../../../packages/broker/src/offline/archive/series-list.ts'
import { openStore } from '../../../../packages/broker/src/offline/archive/stores/open-store.ts'
import type { BackupManifest } from '../../../../packages/broker/src/offline/backup/manifest.ts'
import { isExhaustive } from '../../../../packages/log-store/src/testing/sample.ts'
import { runMillrace, startMillrace, type TestCluster } from '../../../end-to-end/base/testkit.ts'
import { namesIn, type Request } from '../base/calls.ts'
import { NoAnswer, type RunningCall, type Scene } from './driver.ts'
import { topicOf } from './sdk-driver.ts'

const ARCHIVED_CUTS = 4
const ARCHIVE_MS_MAX = 20_000
const ARCHIVE_POLL_MS = 1_000
const PURGE_POLL_MS = 300
/** The files of a replica that has moved away stay for eleven minutes, which is longer than a run. */
const FORMER_REPLICA = /former replica/

/** Runs the command as the administrator. @returns its output @throws NoAnswer */
export async function millrace({ env }: TestCluster, ...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runMillrace(args, { env })
  if (exitCode !== 0) throw new NoAnswer(`EXIT_${exitCode}`, `millrace ${args.join(' ')}: ${(stderr || stdout).trim()}`)
  return stdout
}

/** Says why a node does not serve. Undefined if it does. */
export function unreadiness(cluster: TestCluster, adminUrl: string): Promise<string | undefined> {
  return cluster.fetch(`${adminUrl}/readyz`).then(response => (response.ok ? undefined : response.text()), String)
}

export function backupFolder({ nodes }: TestCluster, call: number): string {
  return join(dirname(nodes[0]!.layout.folder), `backup-${call}`)
}

export async function backup({ cluster }: Scene, { id, answer }: RunningCall): Promise<void> {
  const out = backupFolder(cluster, id)
  // An archive makes a seed longer, so only the exhaustive runs have it.
  const isArchived = isExhaustive() && id % 2 === 1
  const source = isArchived ? ['fetch', ...(await archivedCut(cluster, `${out}-archive`, id))] : ['create']
  const output = await millrace(cluster, 'backup', ...source, '--out', out, '--json')
  const { groups }: BackupManifest = JSON.parse(output)
  answer.cut = new Map(groups.map(({ group, point }) => [group, point.index]))
}

/**
 * Archives the cluster until there are a few cuts, and kills the archiver.
 * @returns the arguments that fetch one of the cuts, which all came after this call began
 */
async function archivedCut({ env }: TestCluster, folder: string, call: number): Promise<readonly string[]> {
  const address = pathToFileURL(folder).href
  const archiver = startMillrace(['backup', 'follow', address, '--every', '2s'], { env })
  const cuts = async () => {
    const { series } = await listSeries(await openStore(address, {}), undefined, new AbortController().signal)
    return series.flatMap(restorableCuts)
  }
  let found = await cuts()
  for (let ms = 0; found.length < ARCHIVED_CUTS && ms < ARCHIVE_MS_MAX; ms += ARCHIVE_POLL_MS) {
    await sleep(ARCHIVE_POLL_MS)
    found = await cuts()
  }
  await archiver[Symbol.asyncDispose]()
  if (found.length === 0) throw new NoAnswer('NO_CUT', archiver.stderr.trim())
  return [address, '--at', new Date(found[Math.floor(call / 2) % found.length]!.cutMs).toISOString()]
}

/** The key whose erasure a purge waits for. The caller has erased it last. */
export const LAST_KEY = 'last'

export async function purge(
  { cluster }: Scene,
  { topic }: Request<'purge'>,
  { signal, answer }: RunningCall,
): Promise<void> {
  await using client = cluster.connect()
  let pending: ErasureStatus['pending'] = []
  do {
    await sleep(PURGE_POLL_MS)
    if (signal.aborted) throw new NoAnswer('PENDING', JSON.stringify(pending))
    pending = (await topicOf(client, topic).erasure(LAST_KEY, { signal })).pending
  } while (!pending.every(({ reason }) => FORMER_REPLICA.test(reason)))
  const purged = cluster.nodes.filter(({ node }) => !pending.some(replica => replica.node === node))
  const files = purged.flatMap(({ layout }) => readdirSync(layout.dataDir, { recursive: true, withFileTypes: true }))
  const texts = files.flatMap(file => (file.isFile() ? readFileSync(join(file.parentPath, file.name), 'latin1') : []))
  answer.names = new Set(texts.flatMap(namesIn))
}
