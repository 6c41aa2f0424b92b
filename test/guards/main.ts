/**
 * `pnpm test guards`: removes one check of tokens after the other, as its file is loaded, and runs its tests. They must pass
 * with the check and fail without it. Ends with `N passed, N failed`.
 */
import { join } from 'node:path'
import { createVitest } from 'vitest/node'
import { pathIn } from '../simulation/mutant-copy.ts'
import { CHECKOUT } from '../simulation/sources.ts'
import { GUARDS, type Guard } from './guards.ts'

/** @returns the name of the first test that fails */
async function firstFailure({ tests, edits }: Omit<Guard, 'name'>): Promise<string | undefined> {
  const conditions = ['millrace-source', 'node', 'import', 'default']
  const transform = (source: string, path: string): string =>
    edits.reduce(
      (text, { file, from, to }) => (pathIn(CHECKOUT, file) === path ? text.replace(from, to) : text),
      source,
    )
  const vitest = await createVitest(
    {
      config: false,
      root: CHECKOUT,
      watch: false,
      // The cache would hide the edit, or keep it for other runs.
      fsModuleCache: false,
      bail: 1,
      reporters: [{}],
      include: [join('packages/broker/src', tests)],
      tags: [{ name: 'slow' }],
      testTimeout: 60_000,
      expect: { poll: { timeout: 20_000 } },
    },
    {
      plugins: [{ name: 'guard', enforce: 'pre', transform }],
      resolve: { conditions },
      ssr: { resolve: { conditions } },
    },
  )
  try {
    const { testModules } = await vitest.start()
    const ran = testModules.flatMap(({ children }) => [...children.allTests()])
    if (ran.length === 0) throw new Error(`${tests} has no tests, or cannot be loaded`)
    return ran.find(test => test.result().state === 'failed')?.fullName
  } finally {
    await vitest.close()
  }
}

const failingAnyway = new Set<string>()
for (const tests of new Set(GUARDS.map(guard => guard.tests)))
  if ((await firstFailure({ tests, edits: [] })) !== undefined) failingAnyway.add(tests)

let failed = 0
for (const guard of GUARDS) {
  const { name, tests } = guard
  const found = failingAnyway.has(tests) ? undefined : await firstFailure(guard)
  const problem = failingAnyway.has(tests) ? 'fails also with the check' : 'passes without the check'
  process.stdout.write(found === undefined ? `FAILED  ${name}: ${tests} ${problem}\n` : `found   ${name}: "${found}"\n`)
  if (found === undefined) failed++
}
process.stdout.write(`${GUARDS.length - failed} passed, ${failed} failed\n`)
process.exitCode = failed === 0 ? 0 : 1
