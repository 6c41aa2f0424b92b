/** BullMQ through its own client. It is a queue: there is nothing to read, and a job that is done is gone. */
import { type Appender, type BenchClient, type Join, type Outgoing, untilAnswered } from '../client.ts'
import { importPeer } from '../peer-module.ts'

const CALL_JOBS = 500
const CALLS_IN_FLIGHT = 4

export interface BullMqConfig {
  readonly port: number
  /** In which the modules of the client are installed. */
  readonly modules: string
}

interface Job {
  readonly data: { readonly value: string }
}

interface Queue {
  waitUntilReady(): Promise<unknown>
  addBulk(jobs: readonly object[]): Promise<unknown>
  getJobCounts(...states: readonly string[]): Promise<Readonly<Record<string, number>>>
  obliterate(options: object): Promise<void>
  close(): Promise<void>
}

interface Worker {
  on(event: 'failed', listener: (job: Job | undefined, error: Error) => void): unknown
  on(event: 'error', listener: (error: Error) => void): unknown
  waitUntilReady(): Promise<unknown>
  close(): Promise<void>
}

interface FlowProducer {
  waitUntilReady(): Promise<unknown>
  addBulk(flows: readonly object[]): Promise<unknown>
  close(): Promise<void>
}

interface BullMq {
  FlowProducer: new (options: object) => FlowProducer
  Queue: new (name: string, options: object) => Queue
  Worker: new (name: string, processor: (job: Job) => Promise<unknown>, options: object) => Worker
}

export async function bullMqClient({ port, modules }: BullMqConfig): Promise<BenchClient> {
  const { FlowProducer, Queue, Worker } = await importPeer<BullMq>(modules, 'bullmq')
  const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null }
  const queues = new Map<string, Queue>()
  const queueOf = (name: string): Queue => {
    const queue = queues.get(name)
    if (queue === undefined) throw new Error(`no queue ${name} was created`)
    return queue
  }
  const join: Join = async (name, { concurrency }, handle) => {
    const processor = async ({ data }: Job): Promise<void> => {
      await handle(0, Buffer.from(data.value, 'base64'))
    }
    // Jobs that are done would otherwise stay, and make all that follows slower.
    const worker = new Worker(name, processor, { connection, concurrency, removeOnComplete: { count: 0 } })
    const fail = (error: Error): void => {
      throw error
    }
    worker.on('failed', (_job, error) => fail(error))
    worker.on('error', fail)
    await worker.waitUntilReady()
    return { leave: () => worker.close() }
  }
  const probe = new Queue('probe', { connection })
  await untilAnswered('a connection to Redis', async () => {
    await probe.waitUntilReady()
    return true
  })
  const noReaders = (): Promise<never> => Promise.reject(new Error('a queue of BullMQ cannot be read'))
  return {
    appends: {
      'addBulk, 500': async name => ({
        callRecords: CALL_JOBS,
        callsInFlight: CALLS_IN_FLIGHT,
        send: records =>
          queueOf(name).addBulk(
            records.map(({ value }) => ({ name: 'job', data: { value: value.toString('base64') } })),
          ),
        close: () => Promise.resolve(),
      }),
    },
    reads: {},
    joins: { Worker: join },
    schedules: {
      'addBulk with delay': name => ({
        callRecords: CALL_JOBS,
        callsInFlight: CALLS_IN_FLIGHT,
        send: (records, dueMs) =>
          queueOf(name).addBulk(
            records.map(({ value }, i) => {
              const opts = { delay: Math.max(0, dueMs[i]! - Date.now()) }
              return { name: 'job', data: { value: value.toString('base64') }, opts }
            }),
          ),
      }),
    },
    chains: {
      FlowProducer: async (first, second) => {
        const flows = new FlowProducer({ connection })
        await flows.waitUntilReady()
        // The child runs first. Its parent has the data too, which spares it the round trip of `getChildrenValues`.
        const flowOf = ({ value }: Outgoing): object => {
          const job = { name: 'job', data: { value: value.toString('base64') } }
          return { ...job, queueName: second, children: [{ ...job, queueName: first }] }
        }
        const appender: Appender = {
          callRecords: CALL_JOBS,
          callsInFlight: CALLS_IN_FLIGHT,
          send: records => flows.addBulk(records.map(flowOf)),
          close: () => flows.close(),
        }
        return { appender, joinFirst: join, joinSecond: join }
      },
    },
    unsettled: async name => {
      const counts = await queueOf(name).getJobCounts('wait', 'waiting-children', 'active', 'delayed', 'failed')
      return Object.values(counts).reduce((sum, count) => sum + count, 0)
    },
    retrying: noReaders,
    createTopic: async name => {
      const queue = new Queue(name, { connection })
      await queue.waitUntilReady()
      queues.set(name, queue)
    },
    deleteTopic: async name => {
      const queue = queueOf(name)
      await queue.obliterate({ force: true })
      await queue.close()
      queues.delete(name)
    },
    leader: () => Promise.resolve(1),
    follow: noReaders,
    close: () => probe.close(),
  }
}
