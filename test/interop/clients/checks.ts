/** The checks for every client. The SDK writes the records that a client reads, and reads those that it writes. */
import { deepStrictEqual, ok } from 'node:assert'
import { type Client, text } from '@millrace/client'
import { sleep } from '@millrace/record/real-timers'
import type { Driver } from './driver.ts'

export interface Stage {
  readonly driver: Driver
  readonly sdk: Client
  /** The node's URL, for streams over HTTP. */
  readonly url: string
  /** A name that no other check uses. */
  readonly topic: string
}

export type Checks = Readonly<Record<string, (stage: Stage) => Promise<void>>>

/** The second value is large enough for clients to compress it and for the node to decode it in steps. */
const VALUES = ['one', 'x'.repeat(20_000), 'end']
const ERASURE_MS_MAX = 60_000

const COMMON: Checks = {
  async append({ driver, sdk, topic }) {
    await sdk.topics.create(topic, { partitions: 1 })
    deepStrictEqual(await driver.run(['append', topic, ...VALUES]), [])
    const stored: unknown[] = []
    for await (const { records } of sdk.topic(topic, { value: text }).read({ from: 'earliest' }))
      stored.push(...records.map(({ value }) => value))
    deepStrictEqual(stored, VALUES)
  },

  async read({ driver, sdk, topic }) {
    await sdk.topics.create(topic, { partitions: 1 })
    await sdk.topic(topic, { value: text }).appendMany(VALUES.map(value => ({ value })))
    const expected = VALUES.map((value, offset) => `${offset} ${value}`)
    deepStrictEqual(await driver.run(['read', topic]), expected)
  },

  async 'a read over gaps'({ driver, sdk, topic }) {
    await sdk.topics.create(topic, { partitions: 1, keys: true, keep: 'latest', tombstoneRetentionMs: 1 })
    const orders = sdk.topic(topic, { value: text })
    for (const key of ['ann', 'bob', 'ann', 'cy']) await orders.append({ key, value: key })
    await orders.erase('ann', { now: true })
    const untilMs = Date.now() + ERASURE_MS_MAX
    while ((await orders.latest('ann')) !== undefined) {
      ok(Date.now() < untilMs, 'the tombstone is not removed')
      await sleep(100)
    }
    await orders.append({ key: 'dan', value: 'end' })
    deepStrictEqual(await driver.run(['read', topic]), ['1 bob', '3 cy', '5 end'])
  },

  async 'a deadline'({ driver, sdk, topic }) {
    await sdk.topics.create(topic, { partitions: 1 })
    deepStrictEqual(await driver.run(['wait', topic]), ['error deadline_exceeded'])
  },
}

export const RPC_CHECKS: Checks = {
  ...COMMON,
  async 'an error'({ driver, topic }) {
    deepStrictEqual(await driver.run(['append', topic, 'one']), ['error not_found'])
    deepStrictEqual(await driver.run(['read', topic]), ['error not_found'])
  },
}

interface KafkaOptions {
  /** How often the consumer waits in a new gap at the end of a partition. */
  readonly gaps: number
  /** The code that the library reports for INVALID_RECORD. Default: 87, as on the wire. */
  readonly invalidRecord?: number
}

export function kafkaChecks({ gaps, invalidRecord = 87 }: KafkaOptions): Checks {
  return {
    ...COMMON,
    async 'an error'({ driver, sdk, topic }) {
      await sdk.topics.create(topic, { partitions: 1, cleanupPolicy: 'compact' })
      deepStrictEqual(await driver.run(['append', topic, 'without a key']), [`error ${invalidRecord}`])
    },

    async 'a wait in gaps at the end'({ driver, sdk, url, topic }) {
      await sdk.topics.create(topic, { partitions: 1, keys: true })
      // The creation of a stream is a control record, and its data a record after that.
      const create = async (stream: string, body = ''): Promise<void> => {
        const headers = { 'content-type': 'text/plain' }
        const answer = await fetch(`${url}/v1/streams/${topic}/${stream}`, { method: 'PUT', headers, body })
        ok(answer.ok, await answer.text())
      }
      await create('a', 'one')
      await create('b', 'two')
      await create('c')
      let made = 0
      const lines = await driver.run(['read', topic], async lines => {
        if (lines < 2 || made > gaps) return
        await create(`gap-${made}`, made++ === gaps ? 'end' : '')
      })
      deepStrictEqual(lines, ['1 one', '3 two', `${6 + gaps} end`])
    },
  }
}
