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
