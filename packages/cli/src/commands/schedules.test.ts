/** `append` with rules for later, and `schedules`, against a broker in this process. */
import { writeFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { type Broker, startBroker } from '@millrace/broker'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runProgram } from '../program.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { streamTerminal } from '../terminal/terminal.ts'

let broker: Broker
let folder: string

beforeAll(async () => {
  broker = await startBroker({ topics: { mails: { partitions: 2 } } })
  folder = await mkdtemp(join(tmpdir(), 'millrace-schedules-'))
  writeFileSync(join(folder, 'input'), 'hello\n')
})
afterAll(async () => {
  await broker.close()
  await rm(folder, { recursive: true })
})

async function run(words: string): Promise<{ readonly exitCode: number; readonly output: string }> {
  let output = ''
  const stream = new PassThrough().on('data', (chunk: Buffer) => {
    output += chunk
  })
  const terminal = streamTerminal(stream as unknown as NodeJS.WriteStream, stream)
  const input = words.startsWith('append') ? [join(folder, 'input')] : []
  const exitCode = await runProgram([...words.split(' '), ...input, '--url', broker.url], terminal)
  await terminal.flush()
  return { exitCode, output }
}

test('schedules records with rules, lists them, and cancels them by a prefix', async () => {
  await run('append mails --id a/once --every 1h --times 1')
  await broker.advanceTime(2 * 3_600_000)
  await run('append mails --id a/tips --every 1h --times 3 --until 2999-01-01 --overlap sender')
  await run('append mails --id index --delay 1h --at-latest 2h')
  expect((await run('append mails --id over --every 1h --until 2001-01-01')).output).toContain('the schedule has ended')
  const { output } = await run('schedules list mails')
  expect(output).toContain('until 2999-01-01T00:00:00.000Z, 3 of 3 times left, waits for sender')
  expect(output).toMatch(/at the latest \S+ +index.*\nended +a\/once/)
  expect(await run('schedules cancel mails --prefix a/ --json')).toEqual({ exitCode: 0, output: '{"cancelled":2}\n' })
  expect((await run('schedules cancel mails index')).output).toContain('index is cancelled')
})

test.each([
  ['append mails --every 1h', '--id: a recurring record needs a fixed id'],
  ['append mails --cron @daily', '--id: a recurring record needs a fixed id'],
  ['append mails --times 2', 'need --cron or --every'],
  ['append mails --every 1h --times 0', '--times: "0" is no whole number'],
  ['append mails --every 1h --at-latest 1m', '--at-latest needs --delay or --at'],
  ['schedules cancel mails', 'either an ID or --prefix'],
  ['schedules cancel mails a --prefix a', 'either an ID or --prefix'],
])('refuses %s', async (words, why) => {
  expect(await run(words)).toEqual({ exitCode: EXIT.usage, output: expect.stringContaining(why) })
})
