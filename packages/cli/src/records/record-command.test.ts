import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { CommandFailed, runForRecord } from './record-command.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'millrace-command-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

/** Runs a shell for a record with this key. @returns what it writes */
async function run(
  keyBytes: Uint8Array | null,
  script: string,
  signal: AbortSignal = new AbortController().signal,
): Promise<string> {
  const file = join(folder, 'out')
  const record = { topic: 't', partition: 0, offset: 1, keyBytes }
  const delivery = { attempt: 1, fence: 1, signal }
  await runForRecord(['sh', '-c', script, file], 'value', record, delivery)
  return readFileSync(file, 'utf8')
}

const SHOW_KEY = `printf "%s %s" "\${MILLRACE_KEY-none}" "\${MILLRACE_KEY_ENCODING-text}" >"$0"`

test.each([
  ['text', Buffer.from('Zoë'), 'Zoë text'],
  ['empty', Buffer.of(), ' text'],
  ['with a zero byte', Buffer.of(0, 0, 0, 7), 'AAAABw== base64'],
  ['not UTF-8', Buffer.of(0xff, 0x61), '/2E= base64'],
  ['absent', null, 'none text'],
])('a command finds the key of its record: %s', async (_what, key, expected) => {
  expect(await run(key, SHOW_KEY)).toBe(expected)
})

test('the key of the largest record fits', async () => {
  expect(await run(Buffer.alloc(65_536), `printf %s "\${#MILLRACE_KEY}" >"$0"`)).toBe('87384')
})

test('a command that ends well after its time limit has failed', async () => {
  const limit = new DOMException('it took longer than 1 ms', 'TimeoutError')
  const abort = new AbortController()
  const late = run(null, 'trap "exit 0" TERM; echo ready >"$0"; sleep 1000 & wait', abort.signal)
  await expect.poll(() => existsSync(join(folder, 'out'))).toBe(true)
  abort.abort(limit)
  await expect(late).rejects.toThrow(limit.message)
})

test('variables that are too large fail the record, not the worker', async () => {
  process.env.MUCH = 'x'.repeat(1_000_000)
  try {
    await expect(run(null, 'true')).rejects.toThrow(CommandFailed)
  } finally {
    delete process.env.MUCH
  }
})

test('on Windows, where groups of processes take no signals, the command itself is ended', async () => {
  const { platform } = process
  Object.defineProperty(process, 'platform', { value: 'win32' })
  const kill = vi.spyOn(process, 'kill')
  onTestFinished(() => {
    Object.defineProperty(process, 'platform', { value: platform })
    kill.mockRestore()
  })
  await expect(run(null, 'exec sleep 1000', AbortSignal.abort())).rejects.toThrow('the record was taken back')
  expect(kill.mock.calls.map(([pid]) => pid > 0)).toEqual([true])
})
