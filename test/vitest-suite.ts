/** Suites that Vitest runs, and how to read its report. */
import { existsSync, readFileSync } from 'node:fs'
import { basename, relative } from 'node:path'
import { testDate } from '../packages/log-store/src/testing/daily-share.ts'
import { firstLine, type Suite } from './suite.ts'
import { hasItsTurn, secureFiles, selected, type Tests } from './test-files.ts'

interface VitestReport {
  readonly numPassedTests: number
  readonly testResults: readonly {
    readonly name: string
    readonly status: string
    readonly message: string
    readonly assertionResults: readonly {
      readonly status: string
      readonly fullName: string
      readonly tags: readonly string[]
      readonly failureMessages: readonly string[]
    }[]
  }[]
}

/** Tests of a Vitest project. */
export function vitest(name: string, project: string, tests: Tests): Suite {
  return {
    name,
    run: tests === 'secure' ? 'all' : tests,
    command: report => [
      'vitest',
      'run',
      ...selected(tests),
      '--project',
      project,
      '--reporter=default',
      '--reporter=json',
      `--outputFile.json=${report}`,
    ],
    outcome(report, exitCode) {
      if (!existsSync(report)) return { passed: 0, failed: 1, notRun: [] }
      const { numPassedTests, testResults } = JSON.parse(readFileSync(report, 'utf8')) as VitestReport
      // Vitest also reports the tests that the filter excludes, as skipped.
      const isChosen = (isSlow: boolean): boolean => tests === 'secure' || isSlow === (tests === 'slow')
      const chosen = testResults
        .flatMap(file => file.assertionResults)
        .filter(({ tags }) => isChosen(tags.includes('slow')))
      const notRun = chosen.filter(test => test.status !== 'passed' && test.status !== 'failed')
      const failures = testResults.flatMap(failuresOf)
      if (failures.length === 0 && exitCode !== 0) failures.push('an error outside of all tests: see above')
      return {
        passed: numPassedTests,
        failed: failures.length,
        notRun: notRun.map(test => test.fullName),
        failures,
      }
    },
  }
}

/** End-to-end tests. Each file runs with `SECURE=1` if it is its turn. */
export function endToEnd(name: string, tests: Tests): Suite {
  const suite = vitest(name, 'end-to-end', tests)
  return {
    ...suite,
    room: 'gives',
    env: () => ({ SECURE_FILES: secureFiles(tests).join() }),
    about() {
      const names = secureFiles(tests)
        .filter(file => tests !== 'slow' || hasItsTurn(file))
        .map(file => basename(file, '.test.ts'))
      const isByDay = tests !== 'secure' && process.env.SECURE === undefined
      const again = isByDay ? `; TEST_DAY=${testDate()} chooses the same again` : ''
      return `with SECURE=1: ${names.join(', ') || 'none'}${again}`
    },
    outcome(report, exitCode, output) {
      const { failures = [], ...outcome } = suite.outcome(report, exitCode, output)
      const files = secureFiles(tests)
      const isSecure = (failure: string): boolean => files.some(file => failure.startsWith(file))
      return { ...outcome, failures: failures.map(failure => (isSecure(failure) ? `SECURE=1 ${failure}` : failure)) }
    },
  }
}

function failuresOf({ name, status, message, assertionResults }: VitestReport['testResults'][number]): string[] {
  const file = relative(process.cwd(), name)
  const tests = assertionResults.filter(test => test.status === 'failed')
  if (tests.length === 0)
    return status === 'failed' ? [`${file}: ${firstLine(message || 'a hook failed, see above')}`] : []
  return tests.map(test => `${file}: ${test.fullName}: ${firstLine(test.failureMessages[0])}`)
}
