import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { EXIT } from '../../packages/cli/src/terminal/exit-code.ts'
import { SHUTDOWN_MS, textOf } from './deploy-files.ts'

const unit = textOf('millrace.service')
const settingOf = (name: string): string | undefined => new RegExp(`^${name}=(.*)$`, 'm').exec(unit)?.[1]

test('a node has more time to stop than it takes, and is not started again with wrong settings', () => {
  expect(Number(settingOf('TimeoutStopSec')) * 1000).toBeGreaterThan(SHUTDOWN_MS)
  expect(settingOf('RestartPreventExitStatus')).toBe(String(EXIT.usage))
})

test('the archiver is as restricted as a node, and loads the credentials that its command names', () => {
  const archiver = textOf('millrace-archiver.service')
  expect(archiver).toContain(unit.slice(unit.indexOf('ProtectSystem=')))
  const named = (pattern: RegExp): Set<string> => new Set(Array.from(archiver.matchAll(pattern), ([, name]) => name!))
  expect(named(/^LoadCredential=(.+):/gm)).toEqual(new Set(['ca.crt', 'archiver.token', 'archive.key']))
  expect(named(/CREDENTIALS_DIRECTORY\}\/(\S+)/g)).toEqual(named(/^LoadCredential=(.+):/gm))
})

test.for(['millrace.service', 'millrace-archiver.service'])('systemd accepts %s', (name, { skip }) => {
  if (spawnSync('systemd-analyze', ['--version']).error !== undefined) skip('systemd is not installed')
  const folder = mkdtempSync(join(tmpdir(), 'millrace-unit-'))
  const verify = (text: string) => {
    const file = join(folder, name)
    // It has to find the program.
    writeFileSync(file, text.replace('/usr/local/bin/millrace', process.execPath))
    return spawnSync('systemd-analyze', ['verify', '--man=no', file], { encoding: 'utf8' })
  }
  try {
    expect(verify(textOf(name))).toMatchObject({ stderr: '', status: 0 })
    expect(verify(textOf(name).replace('TimeoutStopSec', 'TimeoutStopSeconds')).stderr).toContain('TimeoutStopSeconds')
  } finally {
    rmSync(folder, { recursive: true })
  }
})
