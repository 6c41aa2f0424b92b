/** The scripts that npm runs in a new clone, with stand-ins for the installation and the build, which take minutes. */
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const ROOT = join(import.meta.dirname, '../..')

test('a new clone is installed before it is built, and only once', () => {
  const clone = mkdtempSync(join(tmpdir(), 'millrace-prepack-'))
  onTestFinished(() => rmSync(clone, { recursive: true }))
  cpSync(join(ROOT, 'release/scripts/prepack.mjs'), join(clone, 'release/scripts/prepack.mjs'))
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
