/**
 * `pnpm check`: all static checks of the sources. Each step runs even if another one has failed; the exit code is 1 if
 * any has. Ends with `N passed, N failed`.
 */
import { spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { packageProblems } from '../release/scripts/check.ts'
import { brokenArrows } from './arrows.ts'
import { docstringsWithoutSubject, untestedGuarantees } from './docs/wording.ts'
import { DISK_DEFECTS } from './log/disk/planted-defects.ts'
import { MUTANTS } from './mutants/lists/all.ts'
import { misfitsOf } from './mutants/planting/defect.ts'
import { KEY_VALUE_DEFECTS } from './replication/linearizability/planted-defects.ts'

interface Step {
  readonly name: string
  /** @returns undefined if the check passes, "not run: REASON" if it is not possible here, else what is wrong */
  run(): string | undefined | Promise<string | undefined>
}

/** Most steps are programs with one thread. */
const STEPS_AT_ONCE = 2

function command(name: string, args: readonly string[]): Step {
  return {
    name: [name, ...args].join(' '),
    run: () =>
      new Promise(resolve => {
        let output = ''
        const child = spawn(name, args, { stdio: ['ignore', 'pipe', 'pipe'] })
        for (const stream of [child.stdout, child.stderr])
          stream.setEncoding('utf8').on('data', (text: string) => {
            output += text
          })
        child.on('error', error => resolve(`${name}: ${error.message}`))
        child.on('close', code => resolve(code === 0 ? undefined : output || `${name} ended with code ${code}`))
      }),
  }
}

/**
 * The committed folder `target` must equal the output of `pnpm SCRIPT`.
 * @param generate does what the script does, below another root
 */
function isCurrent(target: string, script: string, generate: (root: string) => Step): Step {
  return {
    name: `${target} is current`,
    async run() {
      const out = mkdtempSync(join(tmpdir(), 'millrace-generated-'))
      try {
        const failure = await generate(out).run()
        if (failure !== undefined) return failure
        const diff = await command('diff', ['-r', join(out, target), target]).run()
        return diff && `run \`pnpm ${script}\` and commit:\n${diff}`
      } finally {
        rmSync(out, { recursive: true })
      }
    },
  }
}

/** The first release. Everything that it offers must work in all later versions. */
const RELEASED = '331b127'

/** The protocol must stay compatible with the released one. */
const protocolIsCompatible: Step = {
  name: 'buf breaking against the first release',
  async run() {
    const folder = mkdtempSync(join(tmpdir(), 'millrace-released-'))
    try {
      const archive = spawnSync('git', [
        'archive',
        '--output',
        join(folder, 'proto.tar'),
        RELEASED,
        'proto',
        'buf.yaml',
      ])
      // A shallow clone lacks the released commit.
      if (archive.status !== 0) return `not run: the history does not hold ${RELEASED}`
      return await command('buf', ['breaking', '--against', join(folder, 'proto.tar')]).run()
    } finally {
      rmSync(folder, { recursive: true })
    }
  },
}

/** Sources have no notes about postponed work, no suppressed type errors and no skipped tests. */
const nothingIsPostponed: Step = {
  name: 'no postponed work, no skipped test',
  run() {
    const pattern = String.raw`\b(TODO|FIXME|XXX)\b|@ts-(ignore|nocheck)|\b(it|test|describe)\.(only|skip|todo)\b`
    const files = ['packages/*/src', 'packages/*/test', 'test', 'bench', 'examples', 'docs']
    const result = spawnSync('git', ['grep', '-nIE', pattern, '--', ...files, ':!test/check.ts'], { encoding: 'utf8' })
    return result.status === 1 ? undefined : result.stdout || result.stderr
  },
}

/** A step that passes if `find` returns no problems. */
function problems(name: string, find: () => readonly string[]): Step {
  return { name, run: () => find().join('\n') || undefined }
}

/**
 * The text that a defect replaces must still exist. Only a few defects are planted for each commit, so their runs would
 * notice late.
 */
const mutantsFit = problems('every mutant and every planted defect still applies', () =>
  [...MUTANTS, ...DISK_DEFECTS, ...KEY_VALUE_DEFECTS].flatMap(misfitsOf),
)

const STEPS: readonly Step[] = [
  command('tsc', ['-p', 'test/tsconfig.json']),
  command('tsc', ['-p', 'packages/raft-core/conformance/tsconfig.json']),
  command('biome', ['ci', '--colors=off', '--error-on-warnings', '.']),
  problems('imports of packages and folders go down only', brokenArrows),
  command('buf', ['lint']),
  protocolIsCompatible,
  isCurrent('packages/proto/src/gen', 'generate', root => command('buf', ['generate', '--output', root])),
  isCurrent('docs/reference/sdk', 'reference', root => command('node', ['release/reference/main.ts', root])),
  command('knip', []),
  { name: 'the package that is published', run: packageProblems },
  nothingIsPostponed,
  mutantsFit,
  problems('every guarantee names its tests', () => untestedGuarantees('.')),
  problems('no docstring begins with "Of "', () => docstringsWithoutSubject('.')),
]

async function main(): Promise<void> {
  const counts = { passed: 0, failed: 0 }
  const waiting = [...STEPS]
  const runStep = async (step: Step): Promise<void> => {
    const started = performance.now()
    const problem = await step.run()
    const seconds = `${((performance.now() - started) / 1000).toFixed(1)} s`
    if (problem === undefined) counts.passed++
    else if (problem.startsWith('not run')) return void process.stdout.write(`${problem} (${step.name})\n`)
    else counts.failed++
    const verdict = problem === undefined ? 'ok' : `FAILED\n${problem}`
    process.stdout.write(`${step.name} (${seconds}): ${verdict}\n`)
  }
  const runWaiting = async (): Promise<void> => {
    for (let step = waiting.shift(); step !== undefined; step = waiting.shift()) await runStep(step)
  }
  // This step first: it writes the declarations that the types of the tests need.
  await runStep(command('tsc', ['-b']))
  await Promise.all(Array.from({ length: STEPS_AT_ONCE }, runWaiting))
  process.stdout.write(`${counts.passed} passed, ${counts.failed} failed\n`)
  process.exitCode = counts.failed === 0 ? 0 : 1
}

await main()
