/** The S3 store against SeaweedFS, which checks signatures. */
import { randomBytes, randomUUID } from 'node:crypto'
import { afterAll, beforeAll, expect, type TestContext, test } from 'vitest'
import type { NotRun } from '../../../bench/src/peers/cluster.ts'
import { openStore } from '../../../packages/broker/src/offline/archive/stores/open-store.ts'
import { NEVER, namesIn, testStoreContract } from '../../../packages/broker/src/testing/store-contract.ts'
import { type Seaweed, startSeaweed } from './seaweed.ts'

const BODY = Buffer.from('body')

let started: Seaweed | NotRun = { notRun: 'SeaweedFS did not start' }

beforeAll(async () => {
  started = await startSeaweed()
})

afterAll(async () => {
  if ('dispose' in started) await started.dispose()
})

function seaweed(context: TestContext): Seaweed {
  return 'notRun' in started ? context.skip(`not run: ${started.notRun}`) : started
}

testStoreContract(context => {
  const { address, env } = seaweed(context)
  const own = randomUUID()
  return prefix => openStore(`${address}/${own}/${prefix}`, env)
})

test.for([
  ['access key', '', { AWS_ACCESS_KEY_ID: 'wrong' }, /check AWS_ACCESS_KEY_ID/],
  ['secret', '', { AWS_SECRET_ACCESS_KEY: 'wrong' }, /check AWS_SECRET_ACCESS_KEY/],
  // For a write, SeaweedFS answers that these keys may not create the bucket.
  ['bucket', '-wrong', {}, /bucket does not exist|cannot write .* check the bucket's name/],
] as const)('a wrong %s is named', async ([, suffix, variables, message], context) => {
  const { address, env } = seaweed(context)
  const store = await openStore(`${address}${suffix}/refused`, { ...env, ...variables })
  const refusal = { code: 'STORE_REFUSED', message: expect.stringMatching(message) }
  await expect.soft(namesIn(store)).rejects.toMatchObject(refusal)
  await expect.soft(store.get('1', NEVER)).rejects.toMatchObject(refusal)
  await expect.soft(store.delete('1', NEVER)).rejects.toMatchObject(refusal)
  for (const body of [BODY, randomBytes(16 << 20)])
    await expect.soft(store.put('1', body, NEVER)).rejects.toMatchObject(refusal)
})

test('a listing continues beyond a thousand objects', async context => {
  const { address, env } = seaweed(context)
  const store = await openStore(`${address}/many + more`, env)
  const names = Array.from({ length: 1_010 }, (_, at) => `${at % 3}/${at}`)
  for (let at = 0; at < names.length; at += 10)
    await Promise.all(names.slice(at, at + 10).map(name => store.put(name, BODY, NEVER)))
  expect(await namesIn(store)).toEqual(names.sort())
})

test('a killed store is unavailable, and serves its objects after a restart', async context => {
  const server = seaweed(context)
  const store = await openStore(`${server.address}/restart`, server.env)
  await store.put('1', BODY, NEVER)
  await server.kill()
  await expect(store.get('1', NEVER)).rejects.toMatchObject({ code: 'STORE_UNAVAILABLE' })
  await server.start()
  expect(await store.get('1', NEVER)).toEqual(BODY)
})
