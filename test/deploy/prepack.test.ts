/** The scripts that npm runs in a new clone, with stand-ins for the installation and the build, which take minutes. */
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { removeSourceLinks, restoreSourceLinks } from '../../release/scripts/source-links.mjs'

const ROOT = join(import.meta.dirname, '../..')
const PAGE = 'docs/internals/page.md'
const LINKED = 'The [leader](../../packages/a.ts) follows the [rules](rules.md).'
const UNLINKED = 'The leader (`packages/a.ts`) follows the [rules](rules.md).'

/** A clone with the scripts for packing, an empty build, and pages that link to a source. */
function cloneWith(files: Readonly<Record<string, string>> = {}): string {
  const clone = mkdtempSync(join(tmpdir(), 'millrace-prepack-'))
  onTestFinished(() => rmSync(clone, { recursive: true }))
  for (const file of ['package.json', 'release/scripts'])
    cpSync(join(ROOT, file), join(clone, file), { recursive: true })
  const pages = { 'CONTRIBUTING.md': '', 'docs/decisions/README.md': '', [PAGE]: LINKED }
  for (const [file, text] of Object.entries({ 'release/scripts/build.mjs': '', ...pages, ...files })) {
    mkdirSync(dirname(join(clone, file)), { recursive: true })
    writeFileSync(join(clone, file), text)
  }
  return clone
}

test('a new clone is installed before it is built, and only once', () => {
  const clone = cloneWith()
  writeFileSync(join(clone, 'release/scripts/build.mjs'), `import '../../node_modules/rolldown-plugin-dts/index.mjs'`)
  const install = `#!/bin/sh
    echo "$* $npm_config_dry_run" | tee -a calls
    mkdir -p node_modules/rolldown-plugin-dts && touch node_modules/rolldown-plugin-dts/index.mjs`
  writeFileSync(join(clone, 'npx'), install, { mode: 0o755 })
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { scripts: { prepack: string } }
  const env = { PATH: `${clone}${delimiter}${process.env.PATH}`, npm_config_dry_run: 'true' }
  const prepack = (): string =>
    execFileSync('sh', ['-c', scripts.prepack], { cwd: clone, env, encoding: 'utf8', stdio: 'pipe' })
  expect([prepack(), prepack()]).toEqual(['', ''])
  expect(readFileSync(join(clone, 'calls'), 'utf8')).toBe('-y pnpm@12 install --frozen-lockfile \n')
})

test('the tarball has paths instead of links to sources, and the clone keeps its links', { tags: ['slow'] }, () => {
  const clone = cloneWith({ 'node_modules/rolldown-plugin-dts/index.mjs': '' })
  const run = (program: string, ...args: readonly string[]): string =>
    execFileSync(program, args, { cwd: clone, encoding: 'utf8' })
  const tarball = run('npm', 'pack', '--silent').trim()
  expect(run('tar', '-xOf', tarball, `package/${PAGE}`)).toBe(UNLINKED)
  expect(readFileSync(join(clone, PAGE), 'utf8')).toBe(LINKED)
})

test('the pack after an interrupted one restores the links, and keeps a page that was edited meanwhile', () => {
  const clone = cloneWith()
  removeSourceLinks(clone)
  writeFileSync(join(clone, 'CONTRIBUTING.md'), 'edited')
  removeSourceLinks(clone)
  restoreSourceLinks(clone)
  expect([PAGE, 'CONTRIBUTING.md'].map(page => readFileSync(join(clone, page), 'utf8'))).toEqual([LINKED, 'edited'])
})

test('npm is told which command comes first when it installs a new clone as a folder', () => {
  const clone = mkdtempSync(join(tmpdir(), 'millrace-prepare-'))
  onTestFinished(() => rmSync(clone, { recursive: true }))
  cpSync(join(ROOT, 'release/scripts/prepare.mjs'), join(clone, 'release/scripts/prepare.mjs'))
  const env = { npm_config_user_agent: 'npm/11.0.0', npm_command: 'install' }
  const { status, stderr } = spawnSync(process.execPath, ['release/scripts/prepare.mjs'], {
    cwd: clone,
    env,
    encoding: 'utf8',
  })
  expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringContaining(`pnpm@12 install\` in ${clone}`) })
})
