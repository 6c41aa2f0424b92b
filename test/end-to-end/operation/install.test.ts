// @module-tag turbofan
/** Installs the package `millrace` as users do: from its tarball and from git, in folders outside of the repository. */
import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import * as broker from '@millrace/broker'
import { BUILD_NAME } from '@millrace/broker/version'
import * as client from '@millrace/client'
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { isExhaustive } from '../../../packages/log-store/src/testing/sample.ts'
import { packMillrace } from '../../../release/scripts/pack.ts'
import { runTwice } from '../../docs/page-programs.ts'
import { hasRegistry, NEW_NODE, nodeOfVersion, OLD_NODE, run } from '../base/registry.ts'
import { temporaryFolder } from '../base/testkit.ts'

const CHECKOUT = join(import.meta.dirname, '../../..')

const PROGRAM = `
import { connect, text } from 'millrace'
import { startBroker } from 'millrace/broker'

const broker = await startBroker({ topics: { t: { partitions: 1 } } })
const client = connect(broker)
const topic = client.topic('t', { value: text })
await topic.append({ value: 'hello' })
for await (const batch of topic.read({ from: 'earliest' })) for (const { value } of batch.records) console.log(value)
await client.close()
await broker.close()
`

/** Starts a durable broker, and runs a program of the SDK against it with the Node that is named. */
const BROKER = `
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { startBroker } from 'millrace/broker'

const broker = await startBroker({ dataDir: 'data', topics: { t: { partitions: 1 } } })
const { stdout } = await promisify(execFile)(process.argv[2], ['sdk.js', broker.url])
await broker.close()
console.log(stdout + 'broker on ' + process.versions.node)
`

const SDK = `
import { connect, text } from 'millrace'

const client = connect(process.argv[2])
const topic = client.topic('t', { value: text })
await topic.append({ value: 'hello' })
const handled = Promise.withResolvers()
const worker = topic.consume({ group: 'g' }).run(({ value }) => handled.resolve(value))
console.log((await handled.promise) + ' on ' + process.versions.node)
await worker.stop()
await client.close()
`

const VITEST = `
import { connect, json } from 'millrace'
import { startBroker } from 'millrace/broker'
import { expect, it } from 'vitest'

it('appends', async () => {
  await using broker = await startBroker({ topics: { orders: { partitions: 3 } } })
  await using client = connect(broker)
  expect(await client.topic('orders', { value: json() }).append({ key: 'a', value: 1 })).toMatchObject({ offset: 0 })
})
`

const TYPED = `
import { connect, json, MillraceError, values } from 'millrace'
import { startBroker } from 'millrace/broker'
import { createRaft } from 'millrace/raft'
import { startBroker as startForTests } from 'millrace/testing'
import { connect as connectWeb } from 'millrace/web'

export async function use(): Promise<number> {
  const broker = await startBroker({ topics: { orders: { partitions: 3 } } })
  const orders = connect(broker).topic('orders', { value: json<{ count: number }>() })
  orders.observe({ from: 'earliest' }).pipe(values()).subscribe(({ count }) => count.toFixed())
  // @ts-expect-error: a number is wanted
  await orders.append({ value: { count: 'one' } })
  const { offset } = await orders.append({ value: { count: 1 } })
  return offset
}
export const all = [connectWeb, createRaft, MillraceError, startForTests]
`

function emptyProject(folder: string): string {
  mkdirSync(folder)
  writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }')
  writeFileSync(join(folder, 'program.js'), PROGRAM)
  return folder
}

/** Removed with its test. An installation has thousands of files, and removing one that has reached the disk can take a millisecond. */
function projectOfTest(): string {
  const folder = temporaryFolder('install')
  onTestFinished(() => folder[Symbol.dispose]())
  return emptyProject(join(folder.path, 'project'))
}

const NPM = ['install', '--prefer-offline', '--no-audit', '--no-fund'] as const

const FROM_GIT = [
  { how: 'npm', install: (project: string) => run(project, 'npm', ...NPM, `git+file://${CHECKOUT}`) },
  { how: 'pnpm, with the permissions that docs/install.md shows', install: addByPnpm },
]

async function addByPnpm(project: string): Promise<void> {
  const commit = (await run(CHECKOUT, 'git', 'rev-parse', 'HEAD')).trim()
  const page = readFileSync(join(CHECKOUT, 'docs/install.md'), 'utf8')
  const [, permissions = ''] = /^```yaml\n(.*?)^```$/ms.exec(page) ?? []
  const [, forGit] = /`('millrace@git.*: true)`/.exec(page) ?? []
  const lines = `${permissions}  ${forGit}\n`.replace('git+URL', `git+file://${CHECKOUT}`).replace('COMMIT', commit)
  writeFileSync(join(project, 'pnpm-workspace.yaml'), lines)
  await run(project, 'npx', '-y', 'pnpm@12', 'add', `git+file://${CHECKOUT}#${commit}`)
}

describe('the package millrace', () => {
  const folder = temporaryFolder('install')
  const project = join(folder.path, 'project')
  let tarball: string
  let installed: Promise<string> | undefined
  /** Installs the tarball, once for all tests that use it. */
  const install = (): Promise<string> => {
    installed ??= run(project, 'npm', ...NPM, tarball, 'jest', 'ts5@npm:typescript@5.9', 'ts6@npm:typescript@6.0')
    return installed
  }
  const compilers = {
    5: join(project, 'node_modules/ts5/bin/tsc'),
    6: join(project, 'node_modules/ts6/bin/tsc'),
    7: join(CHECKOUT, 'test/node_modules/typescript/bin/tsc'),
  }

  let isOnline = false
  beforeAll(async () => {
    isOnline = await hasRegistry()
    if (!isOnline) return
    const packed = join(folder.path, 'packed')
    mkdirSync(packed)
    tarball = await packMillrace(packed)
    emptyProject(project)
  }, 300_000)
  afterAll(() => folder[Symbol.dispose]())
  beforeEach(({ skip }) => {
    if (!isOnline) skip('no package registry can be reached')
  })

  it('works from its tarball, with import and require', async () => {
    await install()
    expect(await run(project, process.execPath, 'program.js')).toBe('hello\n')
    expect(await run(project, 'npx', 'millrace', '--version')).toBe(`${BUILD_NAME}\n`)
    writeFileSync(join(project, 'required.cjs'), `console.log(typeof require('millrace').connect)`)
    expect(await run(project, process.execPath, 'required.cjs')).toBe('function\n')
  })

  it('runs its SDK on Node 22 against a broker on Node 26', async () => {
    await install()
    const [oldNode, newNode] = [await nodeOfVersion(OLD_NODE), await nodeOfVersion(NEW_NODE)]
    writeFileSync(join(project, 'broker.js'), BROKER)
    writeFileSync(join(project, 'sdk.js'), SDK)
    expect(await run(project, newNode, 'broker.js', oldNode)).toBe(`hello on ${OLD_NODE}\nbroker on ${NEW_NODE}\n`)
    // The command sets flags of V8, which reports on standard error those that it does not know.
    const command = join(project, 'node_modules/millrace/program/main.js')
    expect(await promisify(execFile)(newNode, [command, '--version'])).toMatchObject({ stderr: '' })
  })

  it('runs a broker in a test of Vitest', async () => {
    await install()
    writeFileSync(join(project, 'orders.test.ts'), VITEST)
    symlinkSync(join(CHECKOUT, 'test/node_modules/vitest'), join(project, 'node_modules/vitest'))
    const runner = join(CHECKOUT, 'test/node_modules/vitest/vitest.mjs')
    expect(await run(project, process.execPath, runner, 'run')).toMatch(/1 passed/)
  })

  const libraries = {
    '@types/node': { lib: ['es2022'], types: ['node'], typeRoots: [join(CHECKOUT, 'test/node_modules/@types')] },
    'the DOM library': { lib: ['es2022', 'dom'], types: [] },
  }
  const typeChecks = Object.entries(libraries).flatMap(([library, options]) =>
    Object.entries(compilers).map(([version, compiler]) => ({ library, options, version, compiler })),
  )

  it.for(typeChecks)(
    'has types that TypeScript $version compiles with only $library',
    async ({ options, compiler }) => {
      await install()
      writeFileSync(join(project, 'typed.ts'), TYPED)
      // The package's declarations are checked, and the compiler's own libraries are not.
      const libraryChecks = { skipLibCheck: false, skipDefaultLibCheck: true }
      const common = { module: 'nodenext', target: 'es2022', strict: true, noEmit: true, ...libraryChecks }
      writeFileSync(
        join(project, 'tsconfig.json'),
        JSON.stringify({ compilerOptions: { ...common, ...options }, files: ['typed.ts'] }),
      )
      await run(project, process.execPath, compiler, '-p', project)
    },
  )

  it('has types for programs that compile to CommonJS', async () => {
    await install()
    // Its package.json says that a folder holds CommonJS.
    mkdirSync(join(project, 'common'))
    writeFileSync(join(project, 'common/package.json'), '{}')
    writeFileSync(join(project, 'common/typed.ts'), TYPED)
    const types = { types: ['node'], typeRoots: [join(CHECKOUT, 'test/node_modules/@types')] }
    for (const [module, compiler] of [
      ['commonjs', compilers[5]],
      ['node16', compilers[7]],
    ]) {
      const compilerOptions = { module, target: 'es2022', strict: true, noEmit: true, ...types }
      writeFileSync(join(project, 'common/tsconfig.json'), JSON.stringify({ compilerOptions, files: ['typed.ts'] }))
      await run(project, process.execPath, compiler!, '-p', 'common')
    }
  })

  it('runs the test of Jest that docs/frameworks.md shows', async () => {
    await install()
    const page = readFileSync(join(CHECKOUT, 'docs/frameworks.md'), 'utf8')
    const [, test = ''] = /^```js\n(.*?)^```$/ms.exec(page) ?? []
    mkdirSync(join(project, 'jest'))
    writeFileSync(join(project, 'jest/package.json'), '{}')
    writeFileSync(join(project, 'jest/orders.test.js'), test)
    // `--json` prints the result on standard output. Jest must end on its own.
    const output = await run(join(project, 'jest'), process.execPath, '../node_modules/jest/bin/jest.js', '--json')
    expect(JSON.parse(output)).toMatchObject({ numPassedTests: 1, success: true })
  })

  it('is installed by Yarn, with what it needs', async () => {
    const other = projectOfTest()
    await run(other, 'npx', '-y', 'yarn@1', 'add', tarball)
    expect(await run(other, process.execPath, 'program.js')).toBe('hello\n')
  })

  it('recognizes the errors of the @millrace/ packages with instanceof, and they recognize its own', async () => {
    await install()
    const entry = (name: string): string => pathToFileURL(join(project, `node_modules/millrace/dist/${name}.js`)).href
    const whole = (await import(entry('index'))) as typeof client
    const wholeBroker = (await import(entry('broker'))) as typeof broker
    expect(whole.MillraceError).not.toBe(client.MillraceError)
    expect(new whole.MillraceError('INTERNAL', '')).toBeInstanceOf(client.MillraceError)
    expect(new client.MillraceError('INTERNAL', '')).toBeInstanceOf(whole.MillraceError)
    expect(new wholeBroker.StartError('DISK_FULL', '')).toBeInstanceOf(broker.StartError)
    expect(new wholeBroker.BackupError('DAMAGED', '')).toBeInstanceOf(broker.BackupError)
    await using running = await wholeBroker.startBroker({ topics: { t: {} } })
    await using sdk = client.connect(running)
    expect(await sdk.topic('t', { value: whole.text }).append({ value: 'a' })).toMatchObject({ offset: 0 })
    await expect(sdk.topic('t', { value: whole.json() }).append({ value: () => {} })).rejects.toBeInstanceOf(
      client.MillraceError,
    )
  })

  it('names the Node version that it needs', async () => {
    await install()
    const pretend = `data:text/javascript,${encodeURIComponent(
      `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '20.20.2' } })`,
    )}`
    const failed = run(project, process.execPath, '--import', pretend, 'program.js')
    await expect(failed).rejects.toThrow('Error: millrace needs Node.js 22 or newer; this is 20.20.2')
  })

  // Each variant installs the tools and builds the package, which takes minutes, so they need `TEST_ALL=1`.
  for (const { how, install } of isExhaustive() ? FROM_GIT : []) {
    it(`is installed from git by ${how}`, { timeout: 600_000 }, async () => {
      const other = projectOfTest()
      await install(other)
      await runTwice('README.md#2', { project: other, node: process.execPath })
      expect(await run(other, 'npx', 'millrace', '--version')).toBe(`${BUILD_NAME}\n`)
      expect(await run(other, process.execPath, 'program.js')).toBe('hello\n')
    })
  }
})
