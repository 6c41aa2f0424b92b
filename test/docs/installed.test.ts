// @module-tag turbofan
/** Runs the tutorial and the manual's programs in a project that has installed the package, as the tutorial says. */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { packMillrace } from '../../release/scripts/pack.ts'
import { hasRegistry, nodeOfVersion, OLD_NODE, run } from '../end-to-end/base/registry.ts'
import { freePortRow, temporaryFolder } from '../end-to-end/base/testkit.ts'
import { PAGES_WITH_PROGRAMS, programOf, runTwice } from './page-programs.ts'
import { DEV_PORTS } from './shell-commands.ts'
import { createProject, followTutorial } from './tutorial.ts'

const TOOLS = join(import.meta.dirname, '../node_modules')
const SDK_PAGES = PAGES_WITH_PROGRAMS.filter(page => !/ from '(?!millrace'|rxjs'|node:)/.test(programOf(page)))

const folder = temporaryFolder('tutorial')
let project = ''
let oldNode = ''

beforeAll(async () => {
  if (!(await hasRegistry())) return
  const clone = join(folder.path, 'millrace')
  mkdirSync(clone)
  await packMillrace(clone)
  project = await createProject(folder.path)
  oldNode = await nodeOfVersion(OLD_NODE)
}, 300_000)
afterAll(() => folder[Symbol.dispose]())
beforeEach(({ skip }) => {
  if (project === '') skip('no package registry can be reached')
})

/** Compiles with the options that docs/install.md recommends. */
async function compile(pattern: string): Promise<void> {
  const page = readFileSync(join(import.meta.dirname, '../../docs/install.md'), 'utf8')
  const options = /--noEmit[^`]*/.exec(page)![0].split(/\s/)
  const args = [...options, '--typeRoots', join(TOOLS, '@types'), ...globSync(pattern, { cwd: project })]
  await run(project, process.execPath, join(TOOLS, 'typescript/bin/tsc'), ...args)
}

test('each step of the tutorial prints what its page shows, and its files compile', async () => {
  await followTutorial(project, await freePortRow(DEV_PORTS))
  await compile('*.ts')
})

test.for(SDK_PAGES)('the TypeScript of %s runs twice on Node 22', page => runTwice(page, { project, node: oldNode }))

test('the programs that need only the SDK compile', async () => {
  expect(SDK_PAGES).toContain('README.md#1')
  for (const page of SDK_PAGES) writeFileSync(join(project, `${page.replaceAll(/[/#]/g, '-')}.mts`), programOf(page))
  await compile('*.mts')
})
