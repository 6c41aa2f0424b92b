/** Runs a scenario in a new simulated world, with a folder of its own. */
import { mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { type RareBranches, watchInvariants } from '@millrace/record'
import { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import './scripts.ts'

/** @returns what is wrong */
export type Scenario = (world: SimulatedWorld) => Promise<readonly string[]>

export interface RunOptions {
  /** Whether to print the logs of all nodes and programs. */
  readonly log?: boolean | undefined
  /** The file that gets all that the digest covers. */
  readonly trace?: string | undefined
  readonly branches?: RareBranches
}

export interface WorldRun {
  readonly violations: readonly string[]
  readonly digest: string
  /** The digest and the times, as they are printed. */
  readonly figures: string
}

const SHARED_MEMORY = '/dev/shm'
const FOLDER_BYTES_MIN = 2 ** 30

/** LMDB flushes for real, which costs nothing in memory. */
function parentOfFolders(): string {
  if (process.platform !== 'linux') return tmpdir()
  const { bavail, bsize } = statfsSync(SHARED_MEMORY)
  return bavail * bsize >= FOLDER_BYTES_MIN ? SHARED_MEMORY : tmpdir()
}

export async function runWorld(seed: number, scenario: Scenario, options: RunOptions): Promise<WorldRun> {
  const traced: string[] = []
  const world = new SimulatedWorld(seed, {
    log: options.log ? line => process.stdout.write(`${line}\n`) : undefined,
    trace: options.trace === undefined ? undefined : line => traced.push(line),
  })
  const folder = mkdtempSync(join(parentOfFolders(), 'millrace-world-'))
  const removeFolder = (): void => rmSync(folder, { recursive: true })
  process.once('exit', removeFolder)
  process.env.TMPDIR = folder
  const before = process.cpuUsage()
  const stopWatching = watchInvariants(broken => world.fail(inspect(broken)), options.branches)
  const found = await world.run(() => scenario(world)).catch(error => [inspect(error)])
  stopWatching()
  const { user, system } = process.cpuUsage(before)
  removeFolder()
  process.off('exit', removeFolder)
  delete process.env.TMPDIR
  if (options.trace !== undefined) writeFileSync(options.trace, traced.join('\n'))

  const digest = world.digest()
  const seconds = (us: number): string => `${(us / 1e6).toFixed(1)} s`
  return {
    violations: [...new Set(world.faults), ...found],
    digest,
    figures: `digest ${digest}, ${seconds(world.nowUs)} simulated in ${seconds(user + system)} of processor`,
  }
}
