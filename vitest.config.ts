import { globSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { plantedSource } from './test/mutants/planting/planted-source.ts'

// Commands in tests never use the logins of the person who runs them. Tests that log in name a folder of their own.
process.env.MILLRACE_LOGIN_DIR = join(tmpdir(), `millrace-no-logins-${process.pid}`)

// Tests run the sources, as everything else in development does.
const conditions = ['millrace-source', 'node', 'import', 'default']

const END_TO_END_TESTS = [
  'test/end-to-end/**/*.test.ts',
  'test/console/**/*.test.ts',
  'test/cluster/chaos/table.test.ts',
  'test/docs/commands.test.ts',
  'test/docs/installed.test.ts',
  'test/docs/install-page.test.ts',
  'test/deploy/live/*.test.ts',
]
const KEYCLOAK_TESTS = ['test/interop/keycloak/**/*.test.ts']
const NEXT_TESTS = ['test/interop/next/**/*.test.ts']
const S3_TESTS = ['test/interop/s3/**/*.test.ts']
/** All other test files, so that a file in a new folder cannot be left out. */
const UNIT_TESTS = globSync('**/*.test.ts', {
  exclude: ['**/node_modules', '**/dist', ...END_TO_END_TESTS, ...KEYCLOAK_TESTS, ...NEXT_TESTS, ...S3_TESTS],
})

/** Returns the project of a unit test file. Only the files of `unit` share processes. */
function projectOf(file: string): UnitProject {
  const source = readFileSync(file, 'utf8')
  // A mock must precede every import of its module.
  if (/vi\.(mock|doMock|hoisted|resetModules)\(/.test(source)) return 'unit-mocked'
  // Node does not allow a spy to replace an export.
  if (/import \* as (\w+) .*spyOn\(\1,/s.test(source)) return 'unit-mocked'
  // A measurement of the heap must not see the memory that earlier files release, and V8's flags and the simulated world must not reach later files.
  return /memoryUsage\(|without-turbofan|node\/install\.ts/.test(source) ? 'unit-isolated' : 'unit'
}

type UnitProject = 'unit' | 'unit-isolated' | 'unit-mocked'

const unitFiles = Map.groupBy(UNIT_TESTS, projectOf)

/**
 * Node loads these modules itself. Vitest would transform them and turn each use of an import into the call of a getter, which
 * only mocks and branch coverage need.
 */
const PACKAGE_SOURCES = /\/packages\/[^/]+\/src\/(?!.*\.test\.ts)/
const PACKAGE_BUILDS = /\/packages\/[^/]+\/dist\//

function unitTests(name: UnitProject) {
  return {
    // Node's load hook does not see the modules that Vitest transforms.
    plugins: [{ name: 'planted-defect', enforce: 'pre', transform: plantedSource }],
    resolve: { conditions },
    ssr: { resolve: { conditions } },
    test: {
      name,
      include: unitFiles.get(name) ?? [],
      // Sharing what was loaded and compiled takes a third less processor time than a process for each file.
      isolate: name !== 'unit',
      server: {
        deps: { external: name === 'unit-mocked' || process.argv.includes('--coverage') ? [] : [PACKAGE_SOURCES] },
      },
      // The cache would hide a planted defect, or keep it for other runs.
      fsModuleCache: process.env.PLANTED_DEFECT === undefined,
      setupFiles: 'test/runner/unit-setup.ts',
      // Three on two cores: two leave a quarter of them to waiting for disks and timers (411 and 356 s).
      maxWorkers: 3,
      // Real files and sockets, and simulations that take 20 s of a slow processor of their own: generous, since no test
      // asserts speed.
      testTimeout: 120_000,
      hookTimeout: 30_000,
      // A condition that comes late on a busy machine is no failure: what never comes ends with the test.
      expect: { poll: { timeout: 20_000 } },
    },
  } satisfies TestProjectInlineConfiguration
}

/** Long files, in the order in which they start; see `node_modules/.cache/test-times` after a run. */
const LONG = [
  'docs/snippets',
  'streams/conformance',
  'streams/bad-cases-memory',
  'backup/backup',
  'log-store/src/scenarios/crash',
  'scenarios/permission-table',
  'scenarios/any-number',
  'contracts/streams/streams-cluster',
  'contracts/operation/ending-tokens',
  'contracts/operation/halted-partition',

  'chaos/table',
  'end-to-end/operation/install',
  'end-to-end/operation/production',
  'docs/installed',
  'docs/commands',
  'console/scale',
  'end-to-end/examples/chat',
  'end-to-end/features/results',
  'end-to-end/limits/memory-limit',
  'end-to-end/limits/memory-sizes',
  'console/causes',
  'end-to-end/examples/kv-linearizable',
  'console/pages',
  'console/actions',
  'console/accounts',
  'end-to-end/operation/refusals',
  'console/faults',
  'end-to-end/examples/outbox',
]

/** Begins with the long files, so that all workers end at about the same time. Vitest takes the others by their size. */
class LongFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files)
    const long = LONG.flatMap(name => sorted.filter(({ moduleId }) => moduleId.endsWith(`/${name}.test.ts`)))
    return [...new Set([...long, ...sorted])]
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: LongFirst },
    tags: [
      { name: 'slow', description: 'a unit test that takes a second or more; left out of `pnpm test`' },
      { name: 'secure', description: 'a file of end-to-end tests whose clusters use TLS and tokens' },
      { name: 'turbofan', description: 'a file of end-to-end tests whose processes keep all compilers of V8' },
    ],
    // `pnpm coverage`: the algorithm, by its unit, paper and conformance tests.
    coverage: {
      provider: 'v8',
      include: ['packages/raft-core/src/**/*.ts'],
      exclude: ['**/*.test.ts', '**/testing/**'],
      reporter: ['text'],
      thresholds: { branches: 95 },
    },
    projects: [
      unitTests('unit'),
      unitTests('unit-isolated'),
      unitTests('unit-mocked'),
      {
        test: {
          name: 'end-to-end',
          include: END_TO_END_TESTS,
          // The program as it is published, which starts in half of the time that its sources take.
          globalSetup: 'test/end-to-end/base/build.ts',
          server: { deps: { external: [PACKAGE_BUILDS] } },
          setupFiles: 'test/end-to-end/base/mode.ts',
          // Each test runs four or more processes. A third worker on two cores slows tests down to their time limits.
          maxWorkers: 2,
          // Not beside the other projects.
          sequence: { groupOrder: 1 },
          testTimeout: 180_000,
          hookTimeout: 60_000,
          expect: { poll: { timeout: 60_000 } },
        },
      },
      {
        test: {
          name: 'keycloak',
          include: KEYCLOAK_TESTS,
          globalSetup: 'test/end-to-end/base/build.ts',
          // Keycloak needs a processor of its own.
          sequence: { groupOrder: 2 },
          testTimeout: 300_000,
          hookTimeout: 900_000,
          expect: { poll: { timeout: 120_000, interval: 250 } },
        },
      },
      {
        resolve: { conditions },
        ssr: { resolve: { conditions } },
        test: {
          name: 's3',
          include: S3_TESTS,
          globalSetup: 'test/end-to-end/base/build.ts',
          // The files share one installation of SeaweedFS.
          maxWorkers: 1,
          sequence: { groupOrder: 3 },
          testTimeout: 300_000,
          hookTimeout: 900_000,
          expect: { poll: { timeout: 120_000, interval: 250 } },
        },
      },
      {
        test: {
          name: 'next',
          include: NEXT_TESTS,
          globalSetup: 'test/end-to-end/base/build.ts',
          // The build of Next.js takes all processors.
          sequence: { groupOrder: 4 },
          testTimeout: 300_000,
          hookTimeout: 900_000,
          expect: { poll: { timeout: 120_000, interval: 250 } },
        },
      },
    ],
  },
})
