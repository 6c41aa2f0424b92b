/** The commands in the README of examples/webhooks. The example's own test covers failures and pauses. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { json } from '@millrace/client'
import { expect, it, onTestFinished } from 'vitest'
import { startCluster } from '../base/testkit.ts'

const ROOT = join(import.meta.dirname, '../../..')
const README = readFileSync(join(ROOT, 'examples/webhooks/README.md'), 'utf8')

it('delivers an event, erases its customer, and stops at SIGTERM', async () => {
  const bodies: string[] = []
  await using endpoint = createServer(async (request, response) => {
    bodies.push(await text(request))
    response.end()
  })
  await once(endpoint.listen(0, '127.0.0.1'), 'listening')
  await using cluster = await startCluster({ nodes: 1 })
  const options = { cwd: ROOT, env: { ...process.env, ...cluster.programEnv } }
  const [work, enable, send, erase] = Array.from(README.matchAll(/^node (--conditions.*?)( &)?$/gm), ([, line]) =>
    line!
      .replace('8080', String((endpoint.address() as AddressInfo).port))
      .replaceAll("'", '')
      .split(' '),
  )
  const run = (args: string[] | undefined) => promisify(execFile)(process.execPath, args, options)
  const worker = spawn(process.execPath, work!, options)
  onTestFinished(() => void worker.kill('SIGKILL'))
  const [log, ended] = [text(worker.stderr), once(worker, 'exit')]

  await run(enable)
  await run(send)
  await expect.poll(() => bodies).toEqual(['{"paid":7}'])
  await run(erase)
  await using client = cluster.connect()
  expect((await client.topic('webhooks', { value: json() }).latest('ann/shop'))?.isTombstone).toBe(true)
  worker.kill('SIGTERM')
  expect([await ended, await log]).toEqual([[0, null], ''])
})
