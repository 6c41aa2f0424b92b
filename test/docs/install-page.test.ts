// @module-tag turbofan
/** Runs the commands of docs/install.md as typed, beside a clone. They take minutes, so they need `TEST_ALL=1`. */
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isExhaustive } from '@millrace/log-store/testing'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { hasProgram, temporaryFolder } from '../end-to-end/base/testkit.ts'
import { Shell } from './shell.ts'
import { commandsIn } from './shell-commands.ts'

const ROOT = join(import.meta.dirname, '../..')
const PAGE = readFileSync(join(ROOT, 'docs/install.md'), 'utf8')
const SECTIONS = Map.groupBy(commandsIn('', PAGE), ({ id }) => id.slice(1, id.indexOf(':')))
const LOAD = `node -e "require('millrace/testing')"`

/** For each section, what it takes for granted, and a command that fails unless it has worked. */
const AROUND: Readonly<Record<string, readonly [before: string, after: string]>> = {
  npm: ['', LOAD],
  pnpm: ['npm install --global pnpm@12', LOAD],
  Yarn: ['npm install --global yarn@1', LOAD],
  'Go and Python': [
    'npm install ../millrace/*.tgz; go mod init shop; python3 -m venv venv; . venv/bin/activate',
    "go build millrace/v1alpha1/...; python3 -c 'import proto.python.gen.millrace.v1alpha1.log_connect'",
  ],
  'Single packages': ['cd ../millrace', 'ls ../packed/millrace-client-*.tgz'],
}

test('every section with commands has a test', () => expect([...SECTIONS.keys()]).toEqual(Object.keys(AROUND)))

describe.runIf(isExhaustive())('the commands of the section', () => {
  let folder: ReturnType<typeof temporaryFolder>
  beforeAll(async () => {
    folder = temporaryFolder('install-page')
    await new Shell(folder.path, `git clone '${ROOT}' millrace; cd millrace; npm pack`).succeeded()
  }, 600_000)
  afterAll(() => folder[Symbol.dispose]())

  test.for(Object.entries(AROUND))('%s', { timeout: 600_000 }, async ([heading, [before, after]], { skip }) => {
    if (heading === 'Go and Python' && !(hasProgram('go') && hasProgram('python3'))) skip('needs Go and Python')
    using temporary = mkdtempDisposableSync(join(folder.path, 'project-'))
    const project = temporary.path
    writeFileSync(join(project, 'package.json'), '{}')
    writeFileSync(join(project, 'pnpm-workspace.yaml'), /^```yaml\n(.*?)^```$/ms.exec(PAGE)![1]!)
    // Global installs go into the project, but npm keeps the machine's configuration.
    const prefix = 'export npm_config_globalconfig=$(npm get globalconfig) npm_config_prefix=$PWD PATH=$PWD/bin:$PATH'
    const commands = SECTIONS.get(heading)!.map(({ text }) => text)
    await new Shell(project, [prefix, before, ...commands, after].join('\n')).succeeded()
  })
})
