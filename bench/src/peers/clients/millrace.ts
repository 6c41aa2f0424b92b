/** Millrace through its own SDK. */
import type { ClusterAccess } from '@millrace/cli'
import { bytes, type Client, connect, type Topic, values } from '@millrace/client'
import { lastValueFrom, tap } from 'rxjs'
import {
  type Appender,
  type BenchClient,
  type Join,
  type Member,
  type Outgoing,
  readByFollowing,
  readByJoining,
  untilAnswered,
} from '../client.ts'

/** Records per call. */
const CALLS = [64, 256, 500]
const CALLS_IN_FLIGHT = 32
/** Rounds are large, also those of many partitions: to these, Kafka's Java client is given as many bytes. */
const AMPLE = { callRecords: 500, callsInFlight: 128, bufferBytesMax: 256 * 1_048_576 }
const RECORDS_IN_FLIGHT = 1_000
/** Scheduled in one go: calls travel together. */
const SCHEDULED = 5_000
/** Chains are added as BullMQ's are. */
const CHAINS = { callRecords: 500, callsInFlight: 4 }
/** Handler concurrency of a worker that is a topic's only consumer. */
const HANDLERS = 16
/** Deliveries under way, as many as NATS is given. */
const WINDOW = { count: 5_000 }

type BytesTopic = Topic<Uint8Array>

export interface MillraceConfig {
  readonly urls: readonly string[]
  /** Credentials for a cluster that requires authentication. */
  readonly access?: ClusterAccess
}

export async function millraceClient({ urls, access = {} }: MillraceConfig): Promise<BenchClient> {
  const client = connect(urls, access)
  const ample = connect(urls, { ...access, bufferBytesMax: AMPLE.bufferBytesMax })
  const topicOf = (name: string, of = client): BytesTopic => of.topic(name, { value: bytes })
  const join: Join = async (name, { group, concurrency }, handle) => {
    const own = connect(urls, access)
    const worker = topicOf(name, own)
      .consume({ group })
      .run(({ partition, value }) => handle(partition, value), { concurrency })
    return memberOf(worker, own)
  }
  const joinBefore =
    (nextName: string): Join =>
    async (name, { group, concurrency }, handle) => {
      const own = connect(urls, access)
      const next = topicOf(nextName, own)
      const worker = topicOf(name, own)
        .consume({ group })
        .run(
          async ({ partition, key, value }, delivery) => {
            await handle(partition, value)
            await delivery.ack({ append: [next.record({ key, value })] })
          },
          { concurrency },
        )
      return memberOf(worker, own)
    }
  return {
    appends: {
      ...Object.fromEntries(
        CALLS.map(records => [
          `appendMany, ${records}`,
          async (name: string) => many(topicOf(name), records, CALLS_IN_FLIGHT),
        ]),
      ),
      '128 × appendMany, 500': async name => many(topicOf(name, ample), AMPLE.callRecords, AMPLE.callsInFlight),
      append: async name => single(topicOf(name)),
    },
    reads: {
      'read()': async (name, onRecord) => {
        for await (const batch of topicOf(name).read({ from: 'earliest' }))
          for (const record of batch.records) onRecord(batch.partition, record.value)
      },
      'observe()': async (name, onRecord) => {
        // The values of one partition: an observable of values does not name theirs.
        const all = topicOf(name).observe({ from: 'earliest', live: false, window: WINDOW })
        await lastValueFrom(
          all.pipe(
            values(),
            tap(value => onRecord(0, value)),
          ),
          { defaultValue: undefined },
        )
      },
      'consume().run()': readByFollowing(readByJoining(join, { concurrency: HANDLERS, ahead: 0 })),
    },
    joins: { 'consume().run()': join },
    schedules: {
      'schedule()': name => ({
        callRecords: SCHEDULED,
        callsInFlight: 1,
        send: (records, dueMs) =>
          Promise.all(records.map(({ key, value }, i) => topicOf(name).schedule({ key, value, at: dueMs[i]! }))),
      }),
    },
    chains: {
      'ack({ append })': async (first, second) => ({
        appender: many(topicOf(first), CHAINS.callRecords, CHAINS.callsInFlight),
        joinFirst: joinBefore(second),
        joinSecond: join,
      }),
    },
    unsettled: async (name, group) => {
      const { partitions } = await client.groups.describe(name, group)
      return partitions.reduce((sum, { unsettled }) => sum + unsettled, 0)
    },
    retrying: async name => single(topicOf(name)),
    createTopic: async (name, partitions) => {
      await client.topics.create(name, { partitions, replication: 3 })
      await led(client, name)
    },
    deleteTopic: name => client.topics.delete(name),
    leader: async name => (await led(client, name))[0]!.leaderNode,
    follow: async (name, onRecord) => {
      const subscription = topicOf(name)
        .observe({ from: 'earliest' })
        .subscribe(delivery => {
          onRecord(delivery.record.partition, delivery.record.value)
          delivery.ack()
        })
      return async () => subscription.unsubscribe()
    },
    close: async () => {
      await Promise.all([client.close(), ample.close()])
    },
  }
}

function memberOf(worker: { stop(): Promise<unknown> }, own: Client): Member {
  return {
    leave: async () => {
      await worker.stop()
      await own.close()
    },
  }
}

function many(topic: BytesTopic, callRecords: number, callsInFlight: number): Appender {
  const send = (records: readonly Outgoing[]): Promise<unknown> => topic.appendMany(records)
  return { callRecords, callsInFlight, send, close: () => topic.flush() }
}

function single(topic: BytesTopic): Appender {
  return {
    callRecords: 1,
    callsInFlight: RECORDS_IN_FLIGHT,
    send: ([record]) => topic.append(record!),
    close: () => topic.flush(),
  }
}

function led(client: Client, name: string): Promise<readonly { leaderNode: number }[]> {
  return untilAnswered(`leaders of ${name}`, async () => {
    const { partitions } = await client.topics.describe(name)
    return partitions.every(({ leaderNode }) => leaderNode !== 0) ? partitions : undefined
  })
}
