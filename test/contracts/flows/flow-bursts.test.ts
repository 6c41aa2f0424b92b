import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client/web'
import { expect, test, vi } from 'vitest'

test('flows that are scheduled at once take turns, so their attempts do not all time out together', async () => {
  await using broker = await startBroker({ topics: { reports: { partitions: 1 } } })
  const send = fetch
  let [open, most] = [0, 0]
  using _spy = vi.spyOn(globalThis, 'fetch').mockImplementation((url, init) => {
    if (!String(url).endsWith('StartFlow')) return send(url, init)
    most = Math.max(most, ++open)
    return send(url, init).finally(() => open--)
  })
  await using client = connect(broker.url)
  const reports = client.topic('reports', { value: text })
  const after = { group: 'g', jobs: 1 }
  await Promise.all(Array.from({ length: 40 }, (_, i) => reports.schedule({ id: `flow-${i}`, value: '', after })))
  expect(most).toBe(16)
})

test('a cancel does not overtake the schedule of its flow', async () => {
  await using broker = await startBroker({ topics: { reports: { partitions: 1 } } })
  await using client = connect(broker.url)
  const reports = client.topic('reports', { value: text })
  const scheduled = Array.from({ length: 40 }, (_, i) =>
    reports.schedule({ id: `${i}`, value: '', after: { group: 'g', jobs: 1 } }),
  )
  expect(await client.flows.cancel({ topic: 'reports', id: '39' })).toMatchObject({ state: 'cancelled' })
  await Promise.all(scheduled)
})

test('close waits for a cancel', async () => {
  await using broker = await startBroker({ topics: { reports: { partitions: 1 } } })
  const client = connect(broker.url)
  const [, flow] = await Promise.all([
    client.topic('reports', { value: text }).schedule({ id: 'a', value: '', after: { group: 'g', jobs: 1 } }),
    client.flows.cancel({ topic: 'reports', id: 'a' }),
    client.close(),
  ])
  expect(flow).toMatchObject({ state: 'cancelled' })
})

test('calls that time out in the queue are not sent', { tags: ['slow'] }, async () => {
  await using broker = await startBroker({ topics: { reports: { partitions: 1 } } })
  await using client = connect(broker.url, { appendTimeoutMs: 5_000, attemptTimeoutMs: 60_000 })
  const send = fetch
  using _spy = vi.spyOn(globalThis, 'fetch').mockImplementation((url, init) => {
    if (!String(url).endsWith('StartFlow')) return send(url, init)
    return new Promise((_, reject) => init!.signal!.addEventListener('abort', () => reject(init!.signal!.reason)))
  })
  const reports = client.topic('reports', { value: text })
  const calls = Array.from({ length: 40 }, (_, i) =>
    reports.schedule({ id: `${i}`, value: '', after: { group: 'g', jobs: 1 } }),
  )
  const outcomes = await Promise.all(calls.map(call => call.catch(({ outcome }) => outcome)))
  expect(outcomes.slice(16)).toEqual(new Array(24).fill('not_stored'))
})
