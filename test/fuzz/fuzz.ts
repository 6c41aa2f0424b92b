/** The table of fuzz targets, and the start of the process that runs them. */
import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '../../packages/testkit/src/temporary-folder.ts'
import type { Target } from './target.ts'

/** The inputs that once failed, as `TARGET.NAME`. Every run begins with them. */
export const FAILED_FOLDER = 'test/fuzz/failed'
const SAVED_FOLDER = 'node_modules/.cache/fuzz'
const HEAP_MEGABYTES_MAX = 128

interface Entry {
  /** The number of mutated inputs in a run without `seconds`. */
  readonly testInputs: number
  /** @param scratch a folder that the target may create and use */
  load(scratch: string): Promise<Target>
}

const kafka = () => import('./targets/kafka.ts')
const frames = () => import('./targets/frames.ts')
const files = () => import('./targets/files.ts')
const texts = () => import('./targets/texts.ts')

export const TARGETS: Readonly<Record<string, Entry>> = {
  'kafka-request': { testInputs: 2_000, load: async () => (await kafka()).requests() },
  'kafka-batch': { testInputs: 1_000, load: async () => (await kafka()).batches() },
  snappy: { testInputs: 1_000, load: async () => (await kafka()).snappy() },
  lz4: { testInputs: 1_000, load: async () => (await kafka()).lz4() },
  envelope: { testInputs: 500, load: async () => (await frames()).envelopes() },
  frame: { testInputs: 1_000, load: async () => (await frames()).frames() },
  'record-set': { testInputs: 1_000, load: async () => (await frames()).recordSets() },
  journal: { testInputs: 50, load: async () => (await files()).journal() },
  mark: { testInputs: 50, load: async () => (await files()).mark() },
  segment: { testInputs: 50, load: async () => (await files()).segment() },
  'kept-file': { testInputs: 200, load: async () => (await files()).keptFile() },
  'kept-manifest': { testInputs: 200, load: async () => (await files()).keptManifest() },
  lmdb: { testInputs: 100, load: async scratch => (await files()).lmdb(scratch) },
  'backup-manifest': { testInputs: 100, load: async scratch => (await texts()).backupManifest(scratch) },
  cron: { testInputs: 200, load: async () => (await texts()).cron() },
  position: { testInputs: 500, load: async () => (await texts()).positions() },
}

export interface Plan {
  readonly targets: readonly string[]
  readonly seed: number
  /** The least processor time of each target. */
  readonly seconds?: number
  /** A file with the only input to run. */
  readonly replay?: string
}

/** @returns undefined if all targets pass; otherwise the fault, and the command that replays its input */
export async function fuzz(plan: Plan, progress: 'inherit' | 'ignore'): Promise<string | undefined> {
  using folder = temporaryFolder('fuzz')
  const flags = ['--conditions=millrace-source', `--max-old-space-size=${HEAP_MEGABYTES_MAX}`]
  const args = [...flags, join(import.meta.dirname, 'fuzz-process.ts'), folder.path, JSON.stringify(plan)]
  const child = spawn(process.execPath, args, { stdio: ['ignore', progress, 'pipe'] })
  const [errors, [code, signal]] = await Promise.all([child.stderr!.toArray(), once(child, 'close')])
  if (code === 0) return undefined
  const fault = `${errors.join('')}The process has ended with ${signal ?? `code ${code}`}.`
  const target = plan.targets.find(name => existsSync(join(folder.path, name)))
  if (target === undefined || plan.replay !== undefined) return fault
  // The file holds the length of the last input, then its bytes.
  const written = readFileSync(join(folder.path, target))
  const input = written.subarray(4, 4 + written.readUInt32LE())
  const saved = `${SAVED_FOLDER}/${target}.${createHash('sha256').update(input).digest('hex').slice(0, 8)}`
  mkdirSync(SAVED_FOLDER, { recursive: true })
  writeFileSync(saved, input)
  return `${fault}\nReplay the input: pnpm fuzz ${target} --replay ${saved}\nAfter the fix, copy it to ${FAILED_FOLDER}.`
}
