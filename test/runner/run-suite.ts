/**
 * Runs one suite in a process of its own. All suites report in lines of text:
 *
 *     progress: 12 of 40 files         optional, while it runs
 *     duration: 1500 ms FILE           optional, for each file
 *     not run: NAME                    a test that this machine cannot run
 *     FAILED NAME: REASON              any line with this word is repeated at the end of the run
 *     file: FILE, 3 passed, 0 failed   optional, after the other lines about that file
 *     39 passed, 1 failed
 */
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { constants, setPriority } from 'node:os'
import { createInterface } from 'node:readline'
import { stripVTControlCharacters } from 'node:util'

export interface Suite {
  readonly name: string
  /**
   * The run that includes the suite: `pnpm test`, `--slow`, `--night`, or only `pnpm test NAME`. A suite of the night runs
   * whole if it is named.
   */
  readonly run: 'quick' | 'slow' | 'night' | 'named'
  readonly command: readonly [file: string, ...args: string[]]
  /** Variables that are added to those of this process. */
  readonly env?: Readonly<Record<string, string>>
  /** A folder of data that the suite needs and that is not part of the repository. */
  readonly needs?: string
  /** Whether the suite runs with low priority beside the others, while their tests wait for elections and disks. */
  readonly background?: boolean
  /** The command that repeats what the commit's hash has chosen for the suite. */
  readonly repeat?: string
}

export interface FileDuration {
  readonly file: string
  readonly ms: number
}

export interface Outcome {
  readonly passed: number
  readonly failed: number
  readonly notRun: readonly string[]
  /** One line for each failure that the suite has named. */
  readonly failures: readonly string[]
  /** The time that each file took, longest first. */
  readonly durations: readonly FileDuration[]
  /** Standard output and standard error, without the lines of progress and those for each file. */
  readonly output: string
}

export const FAILURE_LENGTH_MAX = 400
export const FAILURE_LINE = /\bFAILED\b|^NEVER OCCURRED/
const DURATION_LINE = /^duration: (\d+) ms (.+)/

/** A suite that ends without counts, or with an error although it counts no failure, has one failure. */
export async function runSuite(suite: Suite, onProgress: (detail: string) => void): Promise<Outcome> {
  if (suite.needs !== undefined && !existsSync(suite.needs)) {
    const notRun = [`${suite.name}: ${suite.needs} is missing`]
    return { passed: 0, failed: 0, notRun, failures: [], durations: [], output: '' }
  }
  const { lines, error } = await execute(suite, onProgress)
  const counts = lines.map(countsOf).findLast(found => found !== undefined)
  const failed = counts?.failed ?? 0
  const failures = failed === 0 ? [] : lines.filter(line => FAILURE_LINE.test(line))
  const problem = error ?? (counts === undefined ? 'ended without a result' : undefined)
  if (failed === 0 && problem !== undefined) failures.push(`FAILED ${suite.name}: ${problem}`)
  return {
    passed: counts?.passed ?? 0,
    failed: failed || failures.length,
    notRun: lines.flatMap(notRunOf),
    failures: failures.map(line => line.slice(0, FAILURE_LENGTH_MAX)),
    durations: lines.flatMap(durationOf).sort((a, b) => b.ms - a.ms),
    output: lines.filter(line => !DURATION_LINE.test(line) && fileCountsOf(line) === undefined).join('\n'),
  }
}

export function countsOf(line: string): { passed: number; failed: number } | undefined {
  const match = /^(\d+) passed, (\d+) failed$/.exec(line)
  return match === null ? undefined : { passed: Number(match[1]), failed: Number(match[2]) }
}

export function fileCountsOf(line: string): { file: string; passed: number; failed: number } | undefined {
  const match = /^file: (.+), (\d+) passed, (\d+) failed$/.exec(line)
  return match === null ? undefined : { file: match[1]!, passed: Number(match[2]), failed: Number(match[3]) }
}

export function notRunOf(line: string): string[] {
  return /^not run: (.*)/.exec(line)?.slice(1) ?? []
}

function durationOf(line: string): FileDuration[] {
  const match = DURATION_LINE.exec(line)
  return match === null ? [] : [{ file: match[2]!, ms: Number(match[1]) }]
}

function execute(
  { command: [file, ...args], env, background }: Suite,
  onProgress: (detail: string) => void,
): Promise<{ lines: readonly string[]; error: string | undefined }> {
  const lines: string[] = []
  const child = spawn(file, args, { env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'pipe'] })
  if (background && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW)
  for (const input of [child.stdout, child.stderr])
    createInterface({ input }).on('line', line => {
      const detail = /^progress: (.*)/.exec(line)?.[1]
      if (detail === undefined) lines.push(stripVTControlCharacters(line))
      else onProgress(detail)
    })
  return new Promise(resolve => {
    child.on('error', error => resolve({ lines, error: error.message }))
    child.on('close', (code, signal) =>
      resolve({ lines, error: code === 0 ? undefined : `ended with ${signal ?? `exit code ${code}`}` }),
    )
  })
}
