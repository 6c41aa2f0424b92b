import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { lockLogin } from './login-lock.ts'

const folder = mkdtempSync(join(tmpdir(), 'millrace-lock-'))
const file = join(folder, 'login')
afterAll(() => rmSync(folder, { recursive: true }))

test('a lock is waited for until the signal aborts, and leaves other files alone', async () => {
  await using _held = await lockLogin(file)
  await expect(lockLogin(file, AbortSignal.timeout(100))).rejects.toMatchObject({ name: 'TimeoutError' })
  await using _other = await lockLogin(join(folder, 'other'))
  expect(readdirSync(folder)).toHaveLength(2)
})

test('the claim of a process that has ended is removed, however young it is', async () => {
  const lock = await lockLogin(file)
  const [own = ''] = readdirSync(folder)
  await lock[Symbol.asyncDispose]()
  const { pid } = spawnSync(process.execPath, ['--version'])
  writeFileSync(join(folder, own.replace(`-${process.pid}-`, `-${pid}-`)), '')
  await using _lock = await lockLogin(file, AbortSignal.timeout(20_000))
  expect(readdirSync(folder)).toHaveLength(1)
})

test('the claim of another machine counts until it is old', async () => {
  const claim = `${file}.lock-elsewhere-1-a`
  writeFileSync(claim, '')
  await expect(lockLogin(file, AbortSignal.timeout(100))).rejects.toMatchObject({ name: 'TimeoutError' })
  utimesSync(claim, 1, 1)
  await using _lock = await lockLogin(file)
  expect(readdirSync(folder)).toHaveLength(1)
})
