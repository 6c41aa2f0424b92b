/** Runs the tests that a defect names. They must run from the sources, which most end-to-end tests do not. */
import { execFile } from 'node:child_process'
import { mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { JsonAssertionResult, JsonTestResults } from 'vitest/node'
import { CHECKOUT, type Defect, pathOf } from './defect.ts'
import { detect, environmentWith } from './detect.ts'

type Test = NonNullable<Defect['test']>

const run = promisify(execFile)

/**
 * The tests must pass without the defect, and one must fail with it. A broker must still start with the defect.
 *
 * @returns the title and the error of the test that failed
 * @throws Error with the reason why the defect does not count as detected
 */
export async function detectByTest(defect: Defect, test: Test): Promise<string> {
  const sound = await resultsOf(test, process.env)
  if (sound.length === 0) throw new Error(`no test "${test[1]}" has run in ${test[0]}`)
  if (failureIn(sound) !== undefined) throw new Error(`a test fails without the defect too: ${failureIn(sound)}`)
  // Some defects make a test hang. Ten times its normal duration shows that, sooner than the usual limit of two minutes.
  const limitMs = Math.min(120_000, 10_000 + 10 * Math.ceil(Math.max(...sound.map(({ duration }) => duration ?? 0))))
  const finding = await detect(defect, async env =>
    failureIn(await resultsOf(test, env, `--testTimeout=${limitMs}`, '--bail=1')),
  )
  const start = ['--conditions=millrace-source', join(import.meta.dirname, 'start-broker.ts')]
  await run(process.execPath, start, { env: environmentWith(defect.edits), timeout: 120_000 })
  return finding
}

/** Returns the tests that have run. A test does not run if its file cannot be loaded, or if `beforeAll` fails. */
async function resultsOf(
  [file, title]: Test,
  env: NodeJS.ProcessEnv,
  ...options: readonly string[]
): Promise<readonly JsonAssertionResult[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'millrace-report-'))
  const report = join(folder.path, 'report.json')
  const pattern = title.replace(/[^\w ]/g, '\\$&')
  const args = ['run', pathOf(file), '-t', pattern, '--no-cache', '--reporter=json', `--outputFile=${report}`]
  const vitest = join(CHECKOUT, 'node_modules/vitest/vitest.mjs')
  // Vitest ends with code 1 if a test fails. The report tells that apart from other failures.
  await run(process.execPath, [vitest, ...args, ...options], { cwd: CHECKOUT, env }).catch(() => undefined)
  const { testResults } = JSON.parse(readFileSync(report, 'utf8')) as JsonTestResults
  return testResults.flatMap(result => result.assertionResults).filter(({ status }) => /passed|failed/.test(status))
}

function failureIn(results: readonly JsonAssertionResult[]): string | undefined {
  const failed = results.find(({ status }) => status === 'failed')
  return failed && `"${failed.title}": ${failed.failureMessages?.[0]?.split('\n')[0]}`
}
