/** The suites of `pnpm test --night`. Their shares add up to 100. `suites.ts` has the same names, for runs without a budget. */
import { execFileSync } from 'node:child_process'
import { MUTANTS } from '../../mutants/lists/all.ts'
import { exhaustiveVariables, mutants, simulation, vitest, withVariables, world } from '../commands.ts'
import { fileCountsOf } from '../run-suite.ts'
import type { ListSuite, NightSuite, SeedSuite, Verdict } from './night-suite.ts'

const MINUTE_MS = 60_000
/** The other core belongs to another suite. One thread also ends its seeds in order. */
const ONE_THREAD = { SIM_THREADS: '1' }

function verdict(item: string | undefined, isPassed: boolean): Verdict {
  return { item, passed: isPassed ? 1 : 0, failed: isPassed ? 0 : 1 }
}

/** Reads `NAME, seed N: ok` and `NAME, seed N: FAILED`. */
function runVerdictOf(line: string, itemOf: (name: string, seed: string) => string | undefined): Verdict | undefined {
  const match = /^(\S.*?), seed (\d+): (ok|FAILED)\b/.exec(line)
  return match === null ? undefined : verdict(itemOf(match[1]!, match[2]!), match[3] === 'ok')
}

function seedVerdicts(run: string): NightSuite['verdictOf'] {
  return line => runVerdictOf(line, (name, seed) => (name === run ? seed : undefined))
}

function worldSeeds(scenario: string, share: number, stretchMinutes: number): SeedSuite {
  return {
    kind: 'seeds',
    name: `${scenario}-long`,
    share,
    stretchMsMax: stretchMinutes * MINUTE_MS,
    program: (first, seedsMax, seconds) => ({
      command: world(scenario, '--seed', `${first}`, '--seeds', `${seedsMax}`, '--seconds', `${seconds}`),
    }),
    verdictOf: seedVerdicts(scenario),
    repeat: (first, seeds) => `pnpm world ${scenario} --seed ${first} --seeds ${seeds}`,
  }
}

/** @param only the simulation; default: that of Raft groups */
function simulationSeeds(only: string | undefined, share: number, stretchMinutes = 1): SeedSuite {
  const choice = only === undefined ? '' : `--only ${only} `
  return {
    kind: 'seeds',
    name: `${only ?? 'simulation'}-long`,
    share,
    stretchMsMax: stretchMinutes * MINUTE_MS,
    program: (first, seedsMax, seconds) => ({
      command: simulation(`${choice}--from ${first} --seeds ${seedsMax} --seconds ${seconds} --verdicts`),
      env: ONE_THREAD,
    }),
    verdictOf: seedVerdicts(only ?? 'raft'),
    repeat: (first, seeds) => `pnpm sim ${choice}--from ${first} --seeds ${seeds}`,
  }
}

interface FileOptions {
  readonly name: string
  readonly project: string
  readonly share: number
  readonly stretchItemsMax?: number
  readonly variables?: Readonly<Record<string, string>>
}

function testFiles({ name, project, share, stretchItemsMax = 1, variables }: FileOptions): ListSuite {
  const list = execFileSync('vitest', ['list', '--filesOnly', '--project', project], { encoding: 'utf8' })
  const items = (list.match(/\S+\.test\.ts$/gm) ?? []).sort()
  if (items.length === 0) throw new Error(`Vitest lists no files for the project ${project}`)
  return {
    kind: 'list',
    name,
    share,
    // These suites build the program in place, and their real processes need the time of both cores now and then.
    exclusive: true,
    noun: 'files',
    items,
    stretchItemsMax,
    placeholder: 'FILE',
    program: (files, seed) => ({
      command: vitest(project, '--maxWorkers=2', ...files),
      env: exhaustiveVariables(seed, variables),
    }),
    verdictOf: line => {
      const counts = fileCountsOf(line)
      return counts && { item: counts.file, passed: counts.passed, failed: counts.failed }
    },
    repeat: (files, seed) => withVariables(exhaustiveVariables(seed, variables), `pnpm unit ${files.join(' ')}`),
  }
}

function allMutants(share: number): ListSuite {
  return {
    kind: 'list',
    name: 'mutants-all',
    share,
    noun: 'mutants',
    items: MUTANTS.map(({ name }) => name),
    stretchItemsMax: 1,
    placeholder: 'NAME',
    program: names => ({ command: mutants(...names), env: ONE_THREAD }),
    verdictOf: line => {
      const match = /^(found|FAILED) +([^\s,]+)/.exec(line)
      return match === null ? undefined : verdict(match[2], match[1] === 'found')
    },
    repeat: names => `pnpm mutants ${names.join(' ')}`,
  }
}

async function tableRows(share: number): Promise<ListSuite> {
  const { TABLE } = await import('../../cluster/table/table.ts')
  const rows = Object.entries(TABLE).filter(([, { runsIn }]) => runsIn !== 'processes')
  return {
    kind: 'list',
    name: 'table-exhaustive',
    share,
    noun: 'rows',
    items: rows.map(([name]) => `table: ${name}`),
    stretchItemsMax: 1,
    placeholder: 'ROW',
    program: (names, seed) => ({ command: world(...names, '--seed', `${seed}`), env: { TEST_ALL: '1' } }),
    verdictOf: line => runVerdictOf(line, name => name),
    repeat: (names, seed) => `TEST_ALL=1 pnpm world ${names.map(name => `"${name}"`).join(' ')} --seed ${seed}`,
  }
}

export async function nightSuites(): Promise<readonly NightSuite[]> {
  return [
    // A stretch of 300 seeds or more also checks that the rare branches are reached.
    worldSeeds('drawn', 29, 30),
    simulationSeeds('dead-letters', 1),
    allMutants(16),
    testFiles({ name: 'end-to-end-exhaustive', project: 'end-to-end', share: 16, variables: { SECURE: 'other' } }),
    testFiles({ name: 'unit-exhaustive', project: 'unit*', share: 11, stretchItemsMax: 30 }),
    await tableRows(7),
    testFiles({ name: 'keycloak', project: 'keycloak', share: 2 }),
    testFiles({ name: 'next', project: 'next', share: 2 }),
    worldSeeds('events', 3, 4),
    // A stretch of 100 seeds or more also checks that every fault, operation and transition occurs.
    simulationSeeds(undefined, 5, 10),
    simulationSeeds('partitions', 1),
    simulationSeeds('blocked-keys', 1),
    simulationSeeds('keys', 1),
    simulationSeeds('compaction', 1),
    simulationSeeds('erasure', 1),
    simulationSeeds('results', 1),
    simulationSeeds('flows', 1),
    simulationSeeds('elections', 1),
  ]
}
