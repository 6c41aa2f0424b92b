/** A caller's time limit is no longer than what nodes reserve for their answer, but much longer than a commit. */
import assert from 'node:assert/strict'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import { Shop } from './shop.ts'

const LIMIT_MS = 50
const KEY = btoa('first')

/** Makes one attempt. The SDK would hide a timeout by retrying. */
async function assertSucceeds(url: string, method: string, request: object): Promise<void> {
  const response = await fetch(`${url}/millrace.v1alpha1.LogService/${method}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'connect-timeout-ms': `${LIMIT_MS}` },
    body: JSON.stringify({ topic: 'orders', ...request }),
  })
  assert.equal(response.status, 200, `${method} at ${url}: ${await response.text()}`)
}

/** Each fails by throwing. */
export const SHORT_LIMITS: Readonly<Record<string, (world: SimulatedWorld) => Promise<void>>> = {
  async 'a write with a short time limit succeeds through each node'(world) {
    const [shop, ...nodes] = await Shop.open()
    for (const { node } of nodes) world.host(`node-${node}`).flushUs = 2_000
    for (const url of shop.cluster.urls) {
      await assertSucceeds(url, 'Append', { records: { records: [{ key: KEY, value: KEY }] }, timeoutMs: LIMIT_MS })
      await assertSucceeds(url, 'Erase', { key: KEY })
    }
  },
}
