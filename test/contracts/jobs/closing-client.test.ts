/** Tests the calls that handlers make while their client closes. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type GroupDelivery, processEach, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'

let broker: Broker
let operator: Client
let client: Client
let jobs: Topic<string>
let lines: Topic<string>

beforeEach(async () => {
  const topics = { jobs: { partitions: 1 }, lines: { partitions: 1, keys: true }, chats: { keys: true } }
  broker = await startBroker({ topics })
  operator = connect(broker)
  // A close that waits for its time limit fails the test.
  client = connect(broker, { closeTimeoutMs: 600_000 })
  jobs = client.topic('jobs', { value: text })
  lines = client.topic('lines', { value: text })
  await jobs.append({ value: 'an order' })
})
afterEach(async () => {
  await operator.close()
  await broker.close()
})

const progress = async () => (await operator.groups.describe('jobs', 'g')).partitions[0]!
const lastLine = async () => (await operator.topic('lines', { value: text }).latest('k'))?.value

async function useEverything(delivery: GroupDelivery<string>): Promise<void> {
  await lines.append({ key: 'k', value: 'one' })
  await lines.appendMany([{ key: 'other', value: 'two' }])
  await client.appendAll([lines.record({ value: 'three' }), jobs.record({ value: 'the next order' })])
  await lines.schedule({ id: 'reminder', value: 'later', delayMs: 60_000 })
  await lines.schedules.cancel({ id: 'reminder' })
  const flow = await lines.schedule({ id: 'flow', value: 'last', after: { group: 'pick', jobs: 1 } })
  await client.flows.cancel(flow)
  const chat = client.topic('chats', { value: text }).stream('chat')
  await chat.create()
  await chat.close('bye')
  await lines.erase('other')
  expect((await lines.latest('k'))?.value).toBe('one')
  for await (const { records } of lines.read({ from: 'earliest' })) if (records.length > 0) break
  await lines.flush()
  await delivery.ack({ append: [lines.record({ key: 'k', value: 'the result' })] })
}

test('a running handler can make every kind of call, and later calls are refused', async () => {
  const started = Promise.withResolvers<void>()
  const closing = Promise.withResolvers<void>()
  const failures: unknown[] = []
  const handler = async (_: unknown, delivery: GroupDelivery<string>): Promise<void> => {
    started.resolve()
    await closing.promise
    await useEverything(delivery)
  }
  jobs.consume({ group: 'g', attemptsMax: 1 }).run(handler, { onFailure: error => failures.push(error) })
  await started.promise
  const closed = client[Symbol.asyncDispose]()
  closing.resolve()
  await closed
  expect(failures).toEqual([])
  expect(await progress()).toMatchObject({ cursor: 1, parked: 0 })
  await expect.poll(lastLine).toBe('the result')
  await expect(lines.append({ value: 'late' })).rejects.toMatchObject({ code: 'SHUTTING_DOWN' })
})

test('a handler that closes its client can still append', async () => {
  const { finished } = jobs.consume({ group: 'g' }).run(async () => {
    await client.close()
    await lines.append({ key: 'k', value: 'written' })
  })
  await finished
  await client.close()
  expect([await lastLine(), (await progress()).unsettled]).toEqual(['written', 0])
})

test.each(['a handler that has settled its record', 'a handler that closes again', 'onFailure'])(
  '%s can append after its worker has stopped',
  async who => {
    const started = Promise.withResolvers<void>()
    const write = async (): Promise<void> => {
      started.resolve()
      await worker.finished
      await operator.cluster()
      if (who === 'a handler that closes again') await client.close()
      await lines.append({ key: 'k', value: 'written' })
    }
    const worker = jobs.consume({ group: 'g', attemptsMax: 1 }).run(
      async (_, delivery) => {
        if (who === 'onFailure') throw new Error('no such customer')
        await delivery.ack()
        await write()
      },
      { onFailure: who === 'onFailure' ? write : undefined },
    )
    await started.promise
    await client.close()
    expect(await lastLine()).toBe('written')
  },
)

test('onFailure can wait for the close of its client', async () => {
  const closed = Promise.withResolvers<void>()
  const onFailure = (): Promise<void> => client.close().then(closed.resolve)
  jobs.consume({ group: 'g', attemptsMax: 1 }).run(() => Promise.reject(new Error('broken')), { onFailure })
  await closed.promise
  expect(await progress()).toMatchObject({ parked: 1 })
})

test('a handler that has timed out, or whose worker has failed, does not hold up the close', async () => {
  const [timedOut, started] = [Promise.withResolvers<unknown>(), Promise.withResolvers<void>()]
  const never = new Promise<void>(() => {})
  jobs.consume({ group: 'g', attemptsMax: 1 }).run(() => never, { timeoutMs: 1, onFailure: timedOut.resolve })
  const { finished } = jobs.consume({ group: 'gone' }).run(() => {
    started.resolve()
    return never
  })
  await Promise.all([timedOut.promise, started.promise])
  const failed = expect(finished).rejects.toMatchObject({ code: 'GROUP_DELETED' })
  await operator.groups.delete('jobs', 'gone')
  await failed
  await client.close()
})

test.each(['worker', 'subscription'])('the record of a %s that the close cuts off counts no attempt', async kind => {
  const impatient = connect(broker, { closeTimeoutMs: 20 })
  const started = Promise.withResolvers<void>()
  const closed = Promise.withResolvers<void>()
  const write = Promise.withResolvers<unknown>()
  const handler = async (): Promise<void> => {
    started.resolve()
    await closed.promise
    write.resolve(impatient.topic('lines', { value: text }).append({ value: 'late' }))
    await write.promise
  }
  const consumption = impatient.topic('jobs', { value: text }).consume({ group: 'g', attemptsMax: 1 })
  if (kind === 'worker') consumption.run(handler)
  else consumption.pipe(processEach(handler)).subscribe()
  await started.promise
  await impatient.close()
  closed.resolve()
  await expect(write.promise).rejects.toMatchObject({ code: 'SHUTTING_DOWN' })
  await expect.poll(progress).toMatchObject({ unsettled: 1, handedOut: 0, waiting: 0, parked: 0 })
  await client.close()
})
