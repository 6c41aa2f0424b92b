// @module-tag slow
/** The commands for single keys of a consumer group, against a broker in this process. */
import { PassThrough } from 'node:stream'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runProgram } from '../../program.ts'
import { streamTerminal } from '../../terminal/terminal.ts'

const ODD_KEY = 'ann \u001b[31m"1"'

let broker: Broker
let client: Client
let done: string[]
beforeEach(async () => {
  broker = await startBroker({ topics: { hooks: { partitions: 2 } } })
  client = connect(broker)
  done = []
  await client
    .topic('hooks', { value: text })
    .consume({ group: 'send' })
    .run(({ value }, delivery) => {
      if (value === 'park') delivery.park('HTTP 410')
      else if (value === 'fail' && delivery.attempt === 1) delivery.nack({ delayMs: 3_600_000 })
      else done.push(value)
    }).ready
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

/** @returns the exit code and all output */
async function groups(command: string, ...args: string[]): Promise<string> {
  let output = ''
  const stream = () =>
    new PassThrough().on('data', (chunk: Buffer) => {
      output += chunk
    })
  const terminal = streamTerminal(stream() as unknown as NodeJS.WriteStream, stream())
  const exitCode = await runProgram(['groups', command, 'hooks', 'send', ...args, '--url', broker.url], terminal)
  await terminal.flush()
  await broker.idle('hooks', 'send')
  return `${exitCode} ${output}`
}

async function append(key: string, ...values: string[]): Promise<void> {
  await client.topic('hooks', { value: text }).appendMany(values.map(value => ({ key, value })))
  await broker.idle('hooks', 'send')
}

test('pauses, lists and resumes a key, whose text cannot control the terminal', async () => {
  expect(await groups('pause', '--key', ODD_KEY)).toBe('0 the key is paused in group send of hooks\n')
  await append(ODD_KEY, 'a', 'b')
  await append('bob', 'c')
  expect(await groups('keys')).toMatch(/\n"ann \\u001b\[31m\\"1\\"" +a resume +2 /)
  expect(await groups('describe')).toContain('Some keys are paused: millrace groups keys hooks send --paused')
  expect(await groups('resume', '--key', 'ann')).toContain('was not paused')
  expect(await groups('resume', '--key', ODD_KEY, '--json')).toBe('0 {"changed":true}\n')
  expect(done).toEqual(['c', 'a', 'b'])
})

test('resumes a key without records by its id', async () => {
  await groups('pause', '--key', '/wA=', '--key-encoding', 'base64')
  const [, id] = /\nid (\w+) /.exec(await groups('keys', '--paused'))!
  expect(await groups('resume', '--id', id!)).toContain('the key is resumed')
  expect(await client.groups.pausedKeys('hooks', 'send')).toEqual([])
})

test('lists, drops and retries the records of one key', async () => {
  await client.groups.alter('hooks', 'send', { passParked: true })
  for (const key of ['ann', 'bob']) await append(key, 'park', 'fail', key)
  expect((await groups('records', '--key', 'ann')).match(/key "\w+"/g)).toEqual(['key "ann"', 'key "ann"'])
  expect(await groups('records', '--key', 'ann', '--state', 'parked')).toMatch(/\n +1 +\d+s +HTTP 410\n/)
  expect(await groups('drop', '--key', 'ann', '--json')).toContain('1')
  expect(await groups('retry-now', '--key', 'bob')).toBe('0 1 record is due now\n')
  expect(done).toEqual(['fail', 'bob'])
  const { records } = await client.groups.openRecords('hooks', 'send')
  expect(records.map(({ key, state }) => `${key} ${state}`).sort()).toEqual(['ann waiting', 'bob parked'])
})

test.for([
  ['pause', ['--key-encoding', 'base64'], '--key-encoding needs --key'],
  ['pause', ['--key', '!', '--key-encoding', 'base64'], '--key is not base64'],
  ['resume', ['--key', 'a', '--id', 'b'], '--id names a key'],
  ['resume', ['--id', 'b'], 'is not from the list of paused keys'],
  ['drop', ['--key', 'a', '--partition', '0', '--offset', '0'], '--offset names one record'],
] as const)('%s refuses %j, and pauses nothing', async ([command, args, message]) => {
  const output = await groups(command, ...args)
  expect(output).toMatch(/^[1-9]/)
  expect(output).toContain(message)
  await append('a', 'job')
  expect(done).toEqual(['job'])
})
