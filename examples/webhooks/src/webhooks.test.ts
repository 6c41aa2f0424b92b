import { type Client, connect } from 'millrace'
import { type Broker, startBroker } from 'millrace/testing'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Webhooks } from './webhooks.ts'

const HOUR_MS = 3_600_000
const ANN = { url: 'https://ann.example/hook', owner: 'ann@example.com' }
const BOB = { url: 'https://bob.example/hook', owner: 'bob@example.com' }

let broker: Broker
let client: Client
let webhooks: Webhooks
let working: Promise<void>
let isAnnDown: boolean
let received: Record<string, unknown[]>
let told: string[]
let failures: number

beforeEach(async () => {
  broker = await startBroker()
  client = connect(broker)
  webhooks = await Webhooks.open(client)
  ;[isAnnDown, received, told, failures] = [true, { [ANN.url]: [], [BOB.url]: [] }, [], 0]
  await webhooks.enable('ann/shop', ANN)
  await webhooks.enable('bob/shop', BOB)
  const post = async (url: string, event: unknown) => {
    if (url === ANN.url && isAnnDown) throw new Error('HTTP 503')
    received[url]!.push(event)
  }
  working = webhooks.work({ post, tell: async ({ owner }) => void told.push(owner) }, () => failures++)
})

afterEach(async () => {
  await client.close()
  await working
  await broker.close()
})

/** Each hour gives a failed event one more attempt. */
async function passHours(hours: number): Promise<void> {
  for (let hour = 0; hour < hours; hour++) {
    await broker.idle('webhooks', 'send')
    await broker.advanceTime(HOUR_MS)
  }
  await broker.idle('webhooks', 'send')
  await broker.idle('endpoints', 'tell')
}

async function sendToBoth(...events: number[]): Promise<void> {
  for (const event of events) for (const key of ['ann/shop', 'bob/shop']) await webhooks.send(key, event)
}

test('retries an event, while later ones wait and other endpoints continue', async () => {
  await sendToBoth(1, 2, 3)
  await passHours(3)
  expect(received).toEqual({ [ANN.url]: [], [BOB.url]: [1, 2, 3] })
  isAnnDown = false
  await passHours(1)
  expect(received[ANN.url]).toEqual([1, 2, 3])
  expect(told).toEqual([])
})

test('pauses a dead endpoint, tells its owner once, and resumes in order', async () => {
  await sendToBoth(1, 2)
  await passHours(15)
  await sendToBoth(3)
  await passHours(2)
  expect({ told, failures }).toEqual({ told: [ANN.owner], failures: 12 })
  expect(await client.groups.pausedKeys('webhooks', 'send')).toMatchObject([{ key: 'ann/shop', records: 3 }])

  isAnnDown = false
  await webhooks.enable('ann/shop', ANN)
  await passHours(0)
  expect(received).toEqual({ [ANN.url]: [1, 2, 3], [BOB.url]: [1, 2, 3] })
  expect(told).toEqual([ANN.owner])
})

test('erases a customer whose endpoint is paused', async () => {
  await sendToBoth(1, 2)
  await passHours(15)
  isAnnDown = false
  await webhooks.erase('ann')
  await sendToBoth(3)
  await passHours(0)
  expect(received).toEqual({ [ANN.url]: [], [BOB.url]: [1, 2, 3] })
  expect(await client.groups.pausedKeys('webhooks', 'send')).toEqual([])
})
