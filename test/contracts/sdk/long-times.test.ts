/** Times beyond the 24.8 days that a timer of Node accepts, and infinite ones. */
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { expect, test } from 'vitest'

const MONTH_MS = 30 * 86_400_000

test('a node whose appendTimeoutMs is a month answers what it has stored', async () => {
  const times = { appendTimeoutMs: '30d', readIdleMs: '30d', shutdownMs: '30d' }
  await using broker = await startBroker({ topics: { demo: { partitions: 1 } }, settings: times })
  const url = `${broker.url}/v1/topics/demo/records`
  const response = await fetch(url, { method: 'POST', body: 'hello' })
  expect(await response.json()).toMatchObject({ records: [{ offset: 0 }] })
})

test.each([MONTH_MS, Number.POSITIVE_INFINITY])('a client whose times are all %d ms works', async ms => {
  await using broker = await startBroker({ topics: { demo: { partitions: 2 } } })
  const times = { appendTimeoutMs: ms, connectTimeoutMs: ms, attemptTimeoutMs: ms, topicAgeMaxMs: ms, stallMs: ms }
  for (const routing of ['leader', 'any'] as const) {
    await using client = connect(broker, { ...times, closeTimeoutMs: ms, routing })
    const demo = client.topic('demo', { value: text })
    await demo.append({ value: routing })
    await client.flush({ timeoutMs: ms })
    expect((await client.topics.describe('demo')).partitions).toHaveLength(2)
  }
})
