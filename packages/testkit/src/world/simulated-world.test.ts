import './node/install.ts'
import crypto from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import http2 from 'node:http2'
import net from 'node:net'
import { text } from 'node:stream/consumers'
import { scheduler } from 'node:timers/promises'
import zlib from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { temporaryFolder } from '../temporary-folder.ts'
import { PowerCut } from './power-cut.ts'
import { SimulatedWorld } from './simulated-world.ts'

const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))

test('a seed decides times, random numbers and the digest', async () => {
  const run = async (seed: number): Promise<unknown[]> => {
    const world = new SimulatedWorld(seed)
    const seen = await world.run(() => sleep(Math.random() * 60_000).then(() => [Date.now(), crypto.randomUUID()]))
    return [...seen, world.digest()]
  }
  const [first, again, other] = [await run(1), await run(1), await run(2)]
  expect(again).toEqual(first)
  expect(other.filter(value => first.includes(value))).toEqual([])
})

test('a simulated process does not see the real process id', async () => {
  const realPid = process.pid
  expect(await new SimulatedWorld(1).run(async () => process.pid)).not.toBe(realPid)
  expect(process.pid).toBe(realPid)
})

describe('the real clock of a loaded machine', () => {
  const stall = (): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)

  test('does not count for the duration of a ping', async () => {
    const [reportedMs, passedMs] = await new SimulatedWorld(1).run(async () => {
      http2.createServer().listen(80)
      const session = http2.connect('http://127.0.0.1:80')
      await once(session, 'connect')
      const sentMs = performance.now()
      const acknowledged = new Promise<number>(resolve => session.ping((_, durationMs) => resolve(durationMs)))
      stall()
      return [await acknowledged, performance.now() - sentMs]
    })
    expect(reportedMs).toBeCloseTo(passedMs, 0)
  })

  test('does not expire a request', async () => {
    const answer = await new SimulatedWorld(1).run(async () => {
      const limits = { headersTimeout: 20, connectionsCheckingInterval: 1 }
      http.createServer(limits, (_, response) => response.end()).listen(80)
      const socket = net.connect(80)
      socket.write('GET / HTTP/1.0\r\n')
      await sleep(3).then(stall)
      await sleep(3)
      socket.write('\r\n')
      return await text(socket)
    })
    expect(answer).toMatch(/^HTTP\/1.1 200/)
  })
})

test('a computation takes time, and delays the timers of its own process only', async () => {
  const world = new SimulatedWorld(1)
  const fired: string[] = []
  await world.run(async () => {
    world.spawn(world.host('busy'), {}).after(0, 'start', () => {
      setTimeout(() => fired.push('busy'), 1)
      while (performance.now() < 100);
    })
    setTimeout(() => fired.push('idle'), 50)
    await sleep(200)
  })
  expect(fired).toEqual(['idle', 'busy'])
})

test('a run that waits for nothing fails', () =>
  expect(new SimulatedWorld(1).run(() => new Promise(() => undefined))).rejects.toThrow('the run hangs'))

test.each<[string, () => unknown]>([
  ['Timeout', () => scheduler.wait(1)],
  ['PIPEWRAP', () => new net.Socket().on('error', () => undefined).connect({ path: `${import.meta.filename}/none` })],
  ['FSREQCALLBACK', () => fs.readlink(import.meta.filename, () => undefined)],
  ['PBKDF2REQUEST', () => crypto.pbkdf2('a', 'b', 1, 1, 'sha1', () => undefined)],
  ['a stream of zlib', () => zlib.createGzip().write('a')],
])('a run fails if it uses a real %s', async (what, use) => {
  const world = new SimulatedWorld(1)
  await world.run(async () => void use())
  expect(world.faults[0]).toContain(`does not cover ${what}`)
})

test('a power cut keeps what was flushed, and may lose the rest', async () => {
  const survivors = new Set<string>()
  for (let seed = 1; seed <= 20; seed++) {
    using folder = temporaryFolder('power')
    const world = new SimulatedWorld(seed)
    const cut = new PowerCut(folder.path, 'state', world.stream('cut'))
    world.host('test').powerCut = cut
    await world.run(async () => {
      const [flushed, parent] = [
        await fs.promises.open(`${folder.path}/flushed`, 'w'),
        await fs.promises.open(folder.path),
      ]
      await flushed.writeFile('safe')
      await Promise.all([flushed.sync(), parent.sync()])
      await fs.promises.writeFile(`${folder.path}/cached`, 'data')
    })
    await cut.restore()
    expect(fs.readFileSync(`${folder.path}/flushed`, 'utf8')).toBe('safe')
    const cached = fs.existsSync(`${folder.path}/cached`) ? fs.readFileSync(`${folder.path}/cached`, 'utf8') : 'gone'
    survivors.add(['gone', 'data'].includes(cached) ? cached : 'damaged')
  }
  expect(survivors).toEqual(new Set(['gone', 'data', 'damaged']))
})
