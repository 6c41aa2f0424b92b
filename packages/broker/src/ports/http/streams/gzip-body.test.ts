import { get, type IncomingMessage } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { gunzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { JSON_TYPE, startHttpStreams } from '../../../testing/http-streams.ts'
import { wantsGzip } from './gzip-body.ts'

test('gzip needs text, and a caller that has not excluded it', () => {
  const headers = ['gzip', 'br, GZIP;q=0.5', 'gzip; q=0', 'x-gzip2', undefined]
  expect(headers.map(header => wantsGzip(header, 'text/plain'))).toEqual([true, true, false, false, false])
  expect(wantsGzip('gzip', 'image/png')).toBe(false)
})

test.for([100, 3_000])('a replay of %i messages is one valid gzip stream', async length => {
  const { url, write } = await startHttpStreams()
  const body = JSON.stringify(Array.from({ length }, (_, n) => ({ type: 'text-delta', delta: `word ${n}` })))
  await write('PUT', 'a', JSON_TYPE, body)
  const answer = await new Promise<IncomingMessage>(got =>
    get(url('a'), { headers: { 'accept-encoding': 'gzip' } }, got),
  )
  const sent = await buffer(answer)
  expect([answer.headers['content-encoding'], gunzipSync(sent).toString()]).toEqual(['gzip', body])
  expect(sent.length).toBeLessThan(body.length / 4)
})
