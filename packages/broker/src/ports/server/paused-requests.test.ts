import { once } from 'node:events'
import { connect, createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { http2Options, STREAM_WINDOW_BYTES, tuneSession } from '../../base/support/http2-limits.ts'

test('every request of a connection may fill its flow-control window', { tags: ['slow'] }, async () => {
  const streamsMax = 20
  const server = createServer(http2Options(streamsMax)).on('session', tuneSession).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  onTestFinished(() => session.destroy())
  for (let i = 0; i < streamsMax; i++) {
    session.request({ ':method': 'POST' }).write(Buffer.alloc(STREAM_WINDOW_BYTES))
    const [unread] = await once(server, 'stream')
    unread.on('error', () => {})
    await expect.poll(() => unread.readableLength).toBe(STREAM_WINDOW_BYTES)
  }
})
