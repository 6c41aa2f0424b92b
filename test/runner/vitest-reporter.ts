/** Reports a run of Vitest in the lines that run-suite.ts reads. Vitest's own reporter prints the details of failures. */
import type { Reporter, SerializedError, TestCase, TestModule, TestSpecification, Vitest } from 'vitest/node'
import { hasSlowTests } from './slow-files.ts'

export default class SuiteReporter implements Reporter {
  #tagsFilter: readonly string[] = []
  #files = 0
  #vitest: Vitest | undefined
  #unhandled = 0
  readonly #reported = new Set<string>()
  #passed = 0
  #failed = 0

  onInit(vitest: Vitest): void {
    this.#vitest = vitest
    this.#tagsFilter = vitest.config.tagsFilter ?? []
  }

  onTestRunStart(files: readonly TestSpecification[]): void {
    this.#files = files.length
  }

  /** A test that uses half of its time limit may exceed it on a slower machine, so it is listed among the files' times. */
  onTestCaseResult(test: TestCase): void {
    const [ms, limitMs] = [Math.round(test.diagnostic()?.duration ?? 0), test.options.timeout ?? Infinity]
    if (ms > limitMs / 2)
      print(`duration: ${ms} ms ${test.module.relativeModuleId}: ${test.name} (limit: ${limitMs / 1_000} s)`)
  }

  onTestModuleEnd(file: TestModule): void {
    const { collectDuration, duration } = file.diagnostic()
    print(`duration: ${Math.round(collectDuration + duration)} ms ${file.relativeModuleId}`)
    this.#report(file)
    print(`progress: ${this.#reported.size} of ${this.#files} files`)
  }

  onTestRunEnd(files: readonly TestModule[]): void {
    // A file whose process has crashed may not have ended.
    for (const file of files) if (!this.#reported.has(file.moduleId)) this.#report(file)
    const failures = this.#takeUnhandled()
    for (const failure of failures) print(`FAILED ${failure}`)
    print(`${this.#passed} passed, ${this.#failed + failures.length} failed`)
  }

  /** The unhandled errors since the last call. They count with the next file that ends, which need not be their own. */
  #takeUnhandled(): string[] {
    const errors = this.#vitest!.state.getUnhandledErrors().slice(this.#unhandled) as SerializedError[]
    this.#unhandled += errors.length
    return errors.map(error => `unhandled in ${error.VITEST_TEST_PATH ?? 'no file'}: ${summaryOf([error])}`)
  }

  /** Prints the results of a file as soon as it has ended, so that an interrupted night keeps them. */
  #report(file: TestModule): void {
    const tests = [...file.children.allTests()].filter(test => this.#isSelected(test))
    const failures = [
      ...failuresOf(file),
      ...(hidesSlowTests(file) ? [hiddenSlowTests(file)] : []),
      ...this.#takeUnhandled(),
    ]
    let passed = 0
    for (const test of tests) {
      const result = test.result()
      if (result.state === 'passed') passed++
      else if (result.state !== 'failed')
        print(`not run: ${test.fullName}${result.state === 'skipped' && result.note ? ` (${result.note})` : ''}`)
    }
    for (const failure of failures) print(`FAILED ${failure}`)
    print(`file: ${file.relativeModuleId}, ${passed} passed, ${failures.length} failed`)
    this.#reported.add(file.moduleId)
    this.#passed += passed
    this.#failed += failures.length
  }

  /** Vitest also reports the tests that the filter `slow` or `!slow` excludes, as skipped. */
  #isSelected({ tags }: TestCase): boolean {
    return !this.#tagsFilter.includes(tags.includes('slow') ? '!slow' : 'slow')
  }
}

/** Lists the failed tests of a file, and its failures in imports and hooks. */
function failuresOf(file: TestModule): string[] {
  const name = file.relativeModuleId
  const tests = [...file.children.allTests('failed')]
  const suites = [...file.children.allSuites()].filter(suite => suite.errors().length > 0)
  const failures = [
    ...tests.map(test => `${name}: ${test.fullName}: ${summaryOf(test.result().errors)}`),
    ...suites.map(suite => `${name}: ${suite.fullName}: ${summaryOf(suite.errors())}`),
  ]
  const failsItself = file.errors().length > 0 || (file.state() === 'failed' && failures.length === 0)
  return failsItself ? [...failures, `${name}: ${summaryOf(file.errors())}`] : failures
}

/** Whether the quick run leaves out tests of the file, and the slow run would not load it. */
function hidesSlowTests(file: TestModule): boolean {
  return [...file.children.allTests()].some(({ tags }) => tags.includes('slow')) && !hasSlowTests(file.moduleId)
}

function hiddenSlowTests({ relativeModuleId }: TestModule): string {
  return `${relativeModuleId}: the slow run cannot find its slow tests; write tags: ['slow'] or // @module-tag slow`
}

function summaryOf(errors: readonly SerializedError[] = []): string {
  return errors[0]?.message?.split('\n', 1)[0] ?? 'no message'
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}
