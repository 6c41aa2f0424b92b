/** A shop that uses records for later, tested over three days without waiting for them. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type GroupWorker, json, type Topic } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'

const DAY_MS = 86_400_000

interface Job {
  readonly do: 'report' | 'remind' | 'index'
  readonly order?: string
}

class Shop {
  readonly done: string[] = []
  readonly #jobs: Topic<Job>
  readonly #worker: GroupWorker

  constructor(client: Client) {
    this.#jobs = client.topic('jobs', { value: json<Job>() })
    this.#worker = this.#jobs.consume({ group: 'shop' }).run(({ value, scheduledFor }) => {
      const time = new Date(scheduledFor!).toLocaleTimeString('de-DE', { timeZone: 'Europe/Berlin' })
      this.done.push(value.do === 'report' ? `report at ${time}` : `${value.do} ${value.order}`)
    })
  }

  /** At every start of the program. */
  async start(): Promise<void> {
    await this.#jobs.schedule({ id: 'report', value: { do: 'report' }, cron: '0 3 * * *', timeZone: 'Europe/Berlin' })
  }

  async ordered(order: string): Promise<void> {
    await this.#jobs.schedule({ id: 'remind', key: order, value: { do: 'remind', order }, delayMs: DAY_MS })
  }

  async paid(order: string): Promise<void> {
    await this.#jobs.schedules.cancel({ id: 'remind', key: order })
  }

  async changed(order: string): Promise<void> {
    await this.#jobs.schedule({ id: 'index', key: order, value: { do: 'index', order }, delayMs: 5_000 })
  }

  stop(): Promise<void> {
    return this.#worker.stop()
  }
}

let broker: Broker
let client: Client
let shop: Shop
beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: {} } })
  client = connect(broker)
  shop = new Shop(client)
})
afterEach(async () => {
  await shop.stop()
  await client.close()
  await broker.close()
})

test('the report comes every night at three, however often the program starts', async () => {
  await shop.start()
  await broker.advanceTime(DAY_MS / 2)
  await shop.start()
  await broker.advanceTime(2.5 * DAY_MS)
  await expect.poll(() => shop.done).toEqual(['report at 03:00:00', 'report at 03:00:00', 'report at 03:00:00'])
})

test('a reminder comes after a day, unless the order was paid', async () => {
  await shop.ordered('7')
  await shop.ordered('8')
  await broker.advanceTime(DAY_MS / 2)
  await shop.paid('7')
  await broker.advanceTime(DAY_MS)
  await expect.poll(() => shop.done).toEqual(['remind 8'])
})

test('many changes of an order are one update of the index, after the last one', async () => {
  for (let i = 0; i < 5; i++) {
    await shop.changed('7')
    await broker.advanceTime(4_000)
  }
  expect(shop.done).toEqual([])
  await broker.advanceTime(1_000)
  await expect.poll(() => shop.done).toEqual(['index 7'])
})
