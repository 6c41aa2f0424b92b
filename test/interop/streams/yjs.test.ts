// @module-tag slow
/** The protocol's Yjs server and provider, as they are published. */
import { YjsProvider } from '@durable-streams/y-durable-streams'
import { YjsServer } from '@durable-streams/y-durable-streams/server'
import { expect, onTestFinished, test } from 'vitest'
import { Doc } from 'yjs'
import { startHttpStreams } from '../../../packages/broker/src/testing/http-streams.ts'

const POLL = { timeout: 20_000 }

test('a document that is opened after a snapshot has all later edits', async () => {
  const { broker } = await startHttpStreams({ topics: { yjs: { keys: true } } })
  const server = new YjsServer({ dsServerUrl: broker.url, host: '127.0.0.1', port: 0, compactionThreshold: 1_000 })
  const baseUrl = `${await server.start()}/v1/yjs/notes`
  onTestFinished(() => server.stop())
  const open = async () => {
    const doc = new Doc()
    const provider = new YjsProvider({ doc, baseUrl, docId: 'plan' })
    onTestFinished(() => provider.disconnect())
    await expect.poll(() => provider.synced, POLL).toBe(true)
    return { text: doc.getText(), provider }
  }
  const writer = await open()
  writer.text.insert(0, 'x'.repeat(2_000))
  const snapshot = () => fetch(`${baseUrl}/docs/plan?offset=snapshot`, { redirect: 'manual' })
  await expect.poll(async () => (await snapshot()).headers.get('location'), POLL).toContain('_snapshot')
  for (const edit of ['first;', 'second;']) {
    writer.text.insert(writer.text.length, edit)
    await writer.provider.flush()
  }
  const { text } = await open()
  await expect.poll(() => text.toString().slice(2_000), POLL).toBe('first;second;')
})
