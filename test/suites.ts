/** The suites of `pnpm test`: their commands, and how to read their results. */
import { existsSync, readFileSync } from 'node:fs'
import { testDay } from '../packages/log-store/src/testing/daily-share.ts'
import { firstLine, type Outcome, type Suite } from './suite.ts'
import { endToEnd, vitest } from './vitest-suite.ts'

/** A suite whose last line of output is `N passed, N failed`. */
function counted(name: string, run: Suite['run'], args: readonly string[]): Suite {
  return {
    name,
    run,
    command: () => [process.execPath, '--conditions=millrace-source', ...args],
    outcome(_report, exitCode, output) {
      const counts = /(\d+) passed, (\d+) failed\s*$/.exec(output)
      if (counts === null) return { passed: 0, failed: 1, notRun: [] }
      const failed = Number(counts[2])
      const failures = output.split('\n').filter(line => /\bFAILED\b|^NEVER OCCURRED/.test(line))
      return {
        passed: Number(counts[1]),
        failed: exitCode !== 0 && failed === 0 ? 1 : failed,
        notRun: [],
        failures: failures.map(firstLine),
      }
    },
  }
}

const check: Suite = {
  name: 'check',
  run: 'quick',
  command: report => [process.execPath, 'test/check.ts', '--json', report],
  outcome: report =>
    existsSync(report) ? (JSON.parse(readFileSync(report, 'utf8')) as Outcome) : { passed: 0, failed: 1, notRun: [] },
}

/** Test data of etcd's Raft, which is not part of this repository. */
const CONFORMANCE = process.env.CONFORMANCE_DATA ?? '../shared/conformance/etcd-raft'

const SIMULATION = 'test/simulation/main.ts'
const MUTANTS = 'test/simulation/mutants.ts'

const NIGHT_SEEDS = 300
/** About as many as fit into the time of the quick suite. */
const SEEDS_A_DAY = 12

/** Other seeds every day, all of which `--night` runs as well. */
function firstSeed(): number {
  return 1 + ((testDay() * SEEDS_A_DAY) % NIGHT_SEEDS)
}

export const SUITES: readonly Suite[] = [
  check,
  vitest('unit', 'unit*', 'quick'),
  endToEnd('end-to-end', 'quick'),
  { ...counted('simulation', 'quick', [SIMULATION, '--seconds', '30', '--from', String(firstSeed())]), room: 'takes' },

  vitest('unit-slow', 'unit*', 'slow'),
  { ...counted('conformance', 'slow', ['packages/raft-core/conformance/main.ts', CONFORMANCE]), needs: CONFORMANCE },
  endToEnd('end-to-end-slow', 'slow'),
  { ...counted('mutants', 'slow', [MUTANTS, '--rotate', '3']), room: 'takes' },

  endToEnd('end-to-end-secure', 'secure'),
  // Its tests have no tag, so `quick` selects all of them.
  { ...vitest('keycloak', 'keycloak', 'quick'), run: 'all' },

  counted('simulation-long', 'night', [SIMULATION, '--seeds', String(NIGHT_SEEDS)]),
  counted('partitions-long', 'night', [SIMULATION, '--only', 'partitions', '--seeds', '10000']),
  counted('keys-long', 'night', [SIMULATION, '--only', 'keys', '--seeds', '10000']),
  counted('results-long', 'night', [SIMULATION, '--only', 'results,flows', '--seeds', '10000']),
  counted('elections-long', 'night', [SIMULATION, '--only', 'elections', '--seeds', '24']),
  counted('mutants-all', 'night', [MUTANTS]),
  counted('guards', 'night', ['test/guards/main.ts']),
]
