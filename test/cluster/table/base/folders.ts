/** Copies and damages the data folders of nodes. */
import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeProcess } from '../../../end-to-end/base/testkit.ts'

/** Peers notice an older copy that has lost at least three seconds. */
export const WITNESSED_MS = 4_000
/** Until a real process has stopped. */
const SIGNAL_MS = 20

/** Copies a node's folder at one moment, like a snapshot of its disk. @returns a function that puts the copy back */
export async function copyFolder(node: NodeProcess): Promise<() => void> {
  const { dataDir } = node.layout
  const copy = `${dataDir}-copy`
  node.kill('SIGSTOP')
  await sleep(SIGNAL_MS)
  replaceFolder(copy, dataDir)
  node.kill('SIGCONT')
  return () => replaceFolder(dataDir, copy)
}

/** Leaves out the socket that locks a data folder. */
function replaceFolder(folder: string, source: string): void {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { mode: 0o700 })
  for (const entry of readdirSync(source, { withFileTypes: true })) {
    const [to, from] = [join(folder, entry.name), join(source, entry.name)]
    if (entry.isDirectory()) replaceFolder(to, from)
    else if (entry.isFile()) copyFileSync(from, to)
  }
}

/** The names in `aside/`. Undefined if the node has never rebuilt a replica. */
export function setAside({ layout }: NodeProcess): string[] | undefined {
  const folder = join(layout.dataDir, 'aside')
  return existsSync(folder) ? readdirSync(folder).sort() : undefined
}

export function newestSegment({ layout }: NodeProcess, group: number | string): string | undefined {
  const generationFirst = (path: string): string => basename(path, '.log').split('-').reverse().join()
  const segments = globSync(join(layout.dataDir, `log/groups/${group}/*.log`))
  return segments.sort((a, b) => (generationFirst(a) < generationFirst(b) ? -1 : 1)).at(-1)
}

export function flipBit(path: string, position: number): void {
  const bytes = readFileSync(path)
  bytes[position]! ^= 1
  writeFileSync(path, bytes)
}

/** Damages the last write to each log and to the journal. */
export function damageLastWrites(node: NodeProcess): void {
  const log = join(node.layout.dataDir, 'log')
  const segments = readdirSync(join(log, 'groups')).map(group => newestSegment(node, group))
  const journal = globSync(join(log, 'journal/*')).sort()
  for (const path of [...segments, journal.findLast(file => statSync(file).size > 0)]) {
    const last = path === undefined ? -1 : readFileSync(path).findLastIndex(byte => byte !== 0)
    if (last >= 0) flipBit(path!, last)
  }
}
