/** The places where Node's HTTP modules read the real clock in native code. A loaded machine must not change a run. */
import http from 'node:http'
import http2 from 'node:http2'
import { PassThrough } from 'node:stream'
import { replace } from './replace.ts'

type Acknowledged = (error: Error | null, durationMs?: number, payload?: Buffer) => void

// Connect closes a session whose ping has taken too long.
const sample = http2.performServerHandshake(new PassThrough())
const session = Object.getPrototypeOf(Object.getPrototypeOf(sample))
sample.destroy()
const { ping } = session
replace(session, 'ping', function (this: object, process, ...args: unknown[]) {
  const acknowledged = args.pop() as Acknowledged
  const sentUs = process.nowUs
  const timed: Acknowledged = (error, _, payload) => acknowledged(error, (process.nowUs - sentUs) / 1_000, payload)
  return ping.call(this, ...args, timed)
})

// These two limits cannot be simulated, so a slow request never expires.
const { createServer } = http
replace(http, 'createServer', (_, ...args: Parameters<typeof createServer>) =>
  Object.assign(createServer(...args), { headersTimeout: 0, requestTimeout: 0 }),
)
