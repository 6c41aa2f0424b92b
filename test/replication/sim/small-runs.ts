/** Runs seeds of the simulations beside that of Raft groups. A seed takes a tenth of a second or less, one of elections seconds. */
import { smallSeedPool } from './seed-pool.ts'
import type { SmallSimulation } from './sources.ts'

export interface SmallTally {
  readonly passed: number
  readonly failed: number
}

const TITLES: Readonly<Record<SmallSimulation, string>> = {
  partitions: 'partitions',
  appends: 'appends',
  consumers: 'consumer groups',
  'moved-keys': 'moved keys',
  'key-limits': 'limits for each key',
  'blocked-keys': 'blocked and paused keys',
  'dead-letters': 'dead letters',
  schedules: 'scheduled records',
  repeats: 'rules of scheduled records',
  keys: 'keys',
  compaction: 'compaction',
  erasure: 'erasure',
  streams: 'streams',
  results: 'results',
  'result-copies': 'copies of results',
  flows: 'flows',
  'flow-ids': 'ids of flows',
  'fan-out': 'flows that jobs start',
  mixed: 'all clients at once',
  changes: 'changes',
  elections: 'elections',
}
const PROGRESS_MS = 10_000

interface SmallOptions {
  /** No seed starts after this time of `performance.now()`. */
  readonly endMs?: number
  readonly onSeed?: (name: SmallSimulation, seed: number, isPassed: boolean) => void
}

export async function runSmall(
  name: SmallSimulation,
  from: number,
  count: number,
  { endMs = Number.POSITIVE_INFINITY, onSeed }: SmallOptions,
): Promise<SmallTally> {
  const pool = smallSeedPool(name)
  const counts: Record<string, number> = {}
  let next = from
  let passed = 0
  let failed = 0
  let printedMs = performance.now()
  await pool.run(
    () => (next < from + count && performance.now() < endMs ? next++ : undefined),
    ({ seed, failure, counts: ofSeed }) => {
      for (const [what, times] of Object.entries(ofSeed)) counts[what] = (counts[what] ?? 0) + times
      if (failure === undefined) passed++
      else {
        failed++
        print(`${name}, seed ${seed} FAILED: ${failure.message}`)
        print(`  again: pnpm sim --only ${name} --seed ${seed} --trace`)
      }
      onSeed?.(name, seed, failure === undefined)
      if (performance.now() - printedMs > PROGRESS_MS) {
        printedMs = performance.now()
        print(`${TITLES[name]}: ${passed + failed} seeds, ${failed} failed`)
      }
      return true
    },
  )
  await pool.close()
  const happened = Object.entries(counts).map(([what, times]) => `${times} ${what}`)
  print(`${TITLES[name]}: ${passed} of ${passed + failed} seeds, ${happened.join(', ')}`)
  return { passed, failed }
}

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}
