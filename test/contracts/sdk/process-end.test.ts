// @module-tag slow
/** A program ends when it has closed what it uses: nothing of Millrace keeps its process alive. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { startBroker } from '@millrace/broker'
import { expect, test } from 'vitest'

const USE_CLIENT = `
import { connect, text } from '@millrace/client'

const client = connect(target, { closeTimeoutMs: 600_000 })
const jobs = client.topic('jobs', { value: text })
await jobs.append({ value: 'a' })
await new Promise(resolve => jobs.consume({ group: 'g' }).run(resolve))
const live = jobs.observe({ from: 'earliest' })
await new Promise(resolve => live.subscribe(delivery => (delivery.ack(), resolve())))
await jobs.append({ value: 'b' })
await new Promise(resolve => jobs.observe({ from: 'earliest', window: { count: 1 } }).subscribe(resolve))
for await (const _ of jobs.read({ from: 'earliest', live: true })) break
await client.close()
`
const START_BROKER = `
import { startBroker } from '@millrace/broker'

const target = await startBroker({ topics: { jobs: { partitions: 2 } } })
`

/** Runs a program until its process ends by itself. @returns the timers that are left when it has closed everything */
async function timersAfter(program: string): Promise<string[]> {
  const source = `${program}\nconsole.log(JSON.stringify(process.getActiveResourcesInfo()))`
  const args = ['--conditions=millrace-source', '--input-type=module', '--eval', source]
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: import.meta.dirname })
  const resources: string[] = JSON.parse(stdout)
  return resources.filter(name => name === 'Timeout')
}

test('of the SDK no timer is left after close()', async () => {
  await using broker = await startBroker({ topics: { jobs: { partitions: 2 } } })
  expect(await timersAfter(`const target = ${JSON.stringify(broker.url)}\n${USE_CLIENT}`)).toEqual([])
})

test('a handler that never returns keeps its key after close(), but not the process', async () => {
  await using broker = await startBroker({ topics: { jobs: {} } })
  const program = `
import { connect, text } from '@millrace/client'

const client = connect(${JSON.stringify(broker.url)}, { closeTimeoutMs: 20 })
const jobs = client.topic('jobs', { value: text })
await jobs.append({ key: 'k', value: 'a' })
await new Promise(started => jobs.consume({ group: 'g' }).run(() => new Promise(started)))
await client.close()
`
  expect(await timersAfter(program)).toEqual([])
  // A process that had waited until the handler counts as lost would have returned the record.
  const answer = await fetch(`${broker.url}/v1/topics/jobs/groups/g`)
  expect(await answer.json()).toMatchObject({
    partitions: expect.arrayContaining([expect.objectContaining({ handedOut: 1 })]),
  })
})

test('nor of a broker in the same process', async () => {
  expect(await timersAfter(`${START_BROKER}${USE_CLIENT}await target.close()`)).toEqual([])
})
