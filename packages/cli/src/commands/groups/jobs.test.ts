// @module-tag slow
/** The commands for dead letters and single jobs, against a broker in this process. */
import { PassThrough } from 'node:stream'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runProgram } from '../../program.ts'
import { streamTerminal } from '../../terminal/terminal.ts'

let broker: Broker
let client: Client
beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1, keys: true }, failed: { keys: true } } })
  client = connect(broker)
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

/** @returns the exit code and all output */
async function millrace(...args: string[]): Promise<string> {
  let output = ''
  const stream = () =>
    new PassThrough().on('data', (chunk: Buffer) => {
      output += chunk
    })
  const terminal = streamTerminal(stream() as unknown as NodeJS.WriteStream, stream())
  const exitCode = await runProgram([...args, '--url', broker.url], terminal)
  await terminal.flush()
  return `${exitCode} ${output}`
}

const groups = (command: string, ...args: string[]) => millrace('groups', command, 'jobs', 'g', ...args)

async function work(...keys: string[]): Promise<void> {
  const jobs = client.topic('jobs', { value: text })
  jobs.consume({ group: 'g' }).run(({ key }, delivery) => key === 'bad' && delivery.park('no card'))
  await jobs.appendMany(keys.map(key => ({ key, value: 'job' })))
}

test('dead letters are set, shown with their obstacle, named by an erasure, and removed', async () => {
  expect(await groups('create', '--drop')).toMatch(/^2 .*--drop needs --dead-letters/)
  expect(await groups('create', '--dead-letters', 'none')).toMatch(/^2 .*topic none does not exist/)
  expect(await groups('create', '--dead-letters', 'failed', '--drop')).toMatch(/^0 /)
  expect(await groups('alter', '--attempts', '2')).toContain('dead letters to failed, then dropped')
  for (const what of [['ann'], ['--prefix', 'ann', '--yes']])
    expect(await millrace('erase', 'jobs', ...what, '--allow-gaps')).toContain('failed may hold dead letters')
  await client.topics.delete('failed')
  await work('bad')
  await expect
    .poll(() => groups('describe'))
    .toContain('partition 0 has 1 waiting dead letter: topic failed does not exist')
  expect(await groups('alter', '--no-dead-letters')).not.toContain('letters')
})

test('a job is found, waited for and cancelled by its key', async () => {
  await work('ann', 'bad')
  expect(await groups('wait', '--latest-of', 'ann')).toBe('0 the record is done\n')
  expect(await groups('wait', '--partition', '0', '--offset', '1')).toMatch(/^1 .*the job is parked: no card/)
  expect(await groups('find', '--latest-of', 'YmFk', '--key-encoding', 'base64')).toMatch(
    /^0 partition 0 offset 1 key "bad"/,
  )
  expect(await groups('find', '--latest-of', 'bob', '--follow')).toMatch(/^5 .*has no job with this key/)
  expect(await groups('cancel', '--latest-of', 'bad', '--json')).toBe('0 {"cancelled":true}\n')
  expect(await millrace('groups', 'wait', 'jobs', 'other', '--latest-of', 'ann', '--timeout', '500ms')).toMatch(
    /^1 .*within 500 ms/,
  )
  for (const flags of [[], ['--offset', '1'], ['--latest-of', 'ann', '--offset', '1']])
    expect(await groups('wait', ...flags)).toMatch(/^2 /)
})

test('the commands do not wait for a broker that is down', { timeout: 8_000 }, async () => {
  await broker.close()
  for (const args of [['create'], ['wait', '--partition', '0', '--offset', '0'], ['find', '--latest-of', 'ann']])
    expect(await groups(args[0]!, ...args.slice(1))).toMatch(/^3 /)
})
