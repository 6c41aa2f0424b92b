/** The suites of `pnpm test`, in the order in which they run. `night/night-suites.ts` fits the long ones into a budget. */
import { globSync } from 'node:fs'
import { isExhaustive } from '../../packages/log-store/src/testing/sample.ts'
import { exhaustiveVariables, mutants, script, simulation, vitest, withVariables, world } from './commands.ts'
import {
  COMMIT_SEEDS,
  commitHash,
  commitTestSeed,
  DRAWN_SEEDS,
  firstDrawnSeed,
  firstExtraSeed,
  LONG_RUN_SEEDS,
  mutantsOf,
} from './commit-choices.ts'
import type { Suite } from './run-suite.ts'
import { hasOnlySlowTests, hasSlowTests } from './slow-files.ts'

const TEST_FILES = globSync('**/*.test.ts', { exclude: ['**/node_modules', '**/dist'] })

const QUICK = ['--tags-filter=!slow', ...TEST_FILES.filter(hasOnlySlowTests).map(file => `--exclude=${file}`)]
const SLOW = ['--tags-filter=slow', ...TEST_FILES.filter(hasSlowTests)]

/** Runs the README's commands against three processes. They start from the sources, so the quick run needs no build. */
const README_TEST = 'test/docs/readme-commands.test.ts'

/** This file takes too long for every commit. `pnpm unit FILE` still runs it. */
const END_TO_END = isExhaustive() ? [] : ['--exclude=test/end-to-end/limits/memory-sizes.test.ts']

/** Test data of etcd's Raft, which is not part of this repository. */
const CONFORMANCE = process.env.CONFORMANCE_DATA ?? '../shared/conformance/etcd-raft'

const costs: Suite['command'] = [process.execPath, '--single-threaded', ...script('test/costs/main.ts').slice(1)]

const commit = commitHash()
const extraSeeds = `--seeds ${COMMIT_SEEDS} --from ${firstExtraSeed(commit)}`
const drawnSeeds = ['--seed', String(firstDrawnSeed(commit)), '--seeds', String(DRAWN_SEEDS)]
const commitMutants = mutantsOf(commit)

/** Runs all tests of a project with all their cases, and with the commit's seed. */
function exhaustive(name: string, project: string, variables: Suite['env'] = {}): Suite {
  const env = exhaustiveVariables(commitTestSeed(commit), variables)
  return { name, run: 'night', command: vitest(project), env, repeat: withVariables(env, 'pnpm unit FILE') }
}

export const SUITES: readonly Suite[] = [
  { name: 'unit', run: 'quick', command: vitest('unit*', ...QUICK, `--exclude=${README_TEST}`) },
  { name: 'readme', run: 'quick', command: vitest('unit', README_TEST) },

  {
    name: 'conformance',
    run: 'slow',
    command: script('packages/raft-core/conformance/main.ts', CONFORMANCE),
    needs: CONFORMANCE,
  },
  { name: 'unit-slow', run: 'slow', command: vitest('unit*', ...SLOW) },
  { name: 'end-to-end', run: 'slow', command: vitest('end-to-end', ...END_TO_END) },
  { name: 'check', run: 'slow', command: script('test/check.ts'), background: true },
  {
    name: 'drawn',
    run: 'slow',
    // Each failure shrinks for 90 s.
    command: world('drawn', ...drawnSeeds, '--bail'),
    background: true,
    repeat: `pnpm world drawn ${drawnSeeds.join(' ')}`,
  },
  { name: 'table', run: 'slow', command: world('table:'), background: true },
  { name: 'lasting', run: 'slow', command: world('lasting:'), background: true },
  { name: 'recovery', run: 'slow', command: world('recovery:', 'operation:', 'repeated:'), background: true },
  { name: 'replay', run: 'slow', command: world('drawn', 'events', '--twice'), background: true },
  { name: 'costs', run: 'slow', command: costs, background: true },
  { name: 'simulation', run: 'slow', command: simulation(`--seeds ${COMMIT_SEEDS}`), background: true },
  {
    name: 'simulation-extra',
    run: 'slow',
    command: simulation(extraSeeds),
    background: true,
    repeat: `pnpm sim ${extraSeeds}`,
  },
  {
    name: 'mutants',
    run: 'slow',
    command: mutants(...commitMutants),
    background: true,
    repeat: `pnpm mutants ${commitMutants.join(' ')}`,
  },

  exhaustive('unit-exhaustive', 'unit*'),
  exhaustive('end-to-end-exhaustive', 'end-to-end', { SECURE: 'other' }),
  { name: 'keycloak', run: 'night', command: vitest('keycloak') },
  { name: 'next', run: 'night', command: vitest('next') },
  { name: 's3', run: 'named', command: vitest('s3') },
  { name: 'simulation-long', run: 'night', command: simulation(`--seeds ${LONG_RUN_SEEDS}`) },
  { name: 'partitions-long', run: 'night', command: simulation('--only partitions --seeds 10000') },
  { name: 'dead-letters-long', run: 'night', command: simulation('--only dead-letters --seeds 10000') },
  { name: 'blocked-keys-long', run: 'night', command: simulation('--only blocked-keys --seeds 10000') },
  { name: 'keys-long', run: 'night', command: simulation('--only keys --seeds 10000') },
  { name: 'compaction-long', run: 'night', command: simulation('--only compaction --seeds 10000') },
  { name: 'erasure-long', run: 'night', command: simulation('--only erasure --seeds 10000') },
  { name: 'results-long', run: 'night', command: simulation('--only results --seeds 10000') },
  { name: 'flows-long', run: 'night', command: simulation('--only flows --seeds 10000') },
  { name: 'elections-long', run: 'night', command: simulation('--only elections --seeds 24') },
  { name: 'mutants-all', run: 'night', command: mutants() },
  {
    name: 'table-exhaustive',
    run: 'night',
    command: world('table:', '--seed', '2', '--seeds', '2'),
    env: { TEST_ALL: '1' },
  },
  { name: 'drawn-long', run: 'night', command: world('drawn', '--seeds', String(LONG_RUN_SEEDS)) },
  { name: 'events-long', run: 'night', command: world('events', '--seeds', String(LONG_RUN_SEEDS)) },
]
