/** Makes calls by Kafka's protocol. Unlike a client library, it can fetch from any offset, and repeat a stored batch. */
import { setTimeout as sleep } from 'node:timers/promises'
import { APIS } from '../../../../packages/kafka/src/index.ts'
import type { Request } from '../base/calls.ts'
import type { CallerPlan } from '../base/plan.ts'
import { type NewDriver, NoAnswer, type RunningCall, type Scene } from './driver.ts'
import { fetchedRecords, producedBatch } from './kafka-batches.ts'
import { assertNoError, KafkaConnections } from './kafka-connections.ts'
import { homeOf } from './offsets.ts'

/** The last versions that name topics instead of their ids, and that ask for one group. */
const VERSIONS = { fetch: 12, findCoordinator: 3, offsetFetch: 7 }
const TIMES = { latest: -1, earliest: -2 }
const SENDS_MAX = 5
const RETRY_MS = 200
const FETCH_BYTES = 4_096

interface Producer {
  readonly id: number
  readonly epoch: number
  /** By topic and partition. */
  readonly sequences: Map<string, number>
}

export const kafkaDriver: NewDriver = (scene, caller) => {
  const client = new KafkaCaller(scene, caller)
  return {
    append: (request, call) => client.produce(request, call),
    read: (request, call) => client.read(request, call),
    trim: (request, call) => client.trim(request, call),
    commit: (request, call) => client.commit(request, call),
    committed: (request, call) => client.committed(request, call),
  }
}

class KafkaCaller {
  readonly #plan: CallerPlan
  readonly #connections: KafkaConnections
  /** The producers without a batch in flight. One whose batch has failed is not used again. */
  readonly #producers: Producer[] = []

  constructor({ cluster }: Scene, plan: CallerPlan) {
    this.#plan = plan
    this.#connections = new KafkaConnections(cluster)
  }

  async produce({ topic, records, isSentTwice, ...request }: Request<'append'>, call: RunningCall): Promise<void> {
    const { key } = records[0]!
    const { length } = await this.#leaders(topic, call)
    const partition = request.partition ?? (key === null ? call.id % length : homeOf(key, length))
    const producer = this.#producers.pop() ?? (await this.#newProducer(call))
    const sequence = producer.sequences.get(`${topic}/${partition}`) ?? 0
    const batch = await producedBatch(records, { ...producer, sequence }, this.#plan.isCompressed)
    const send = async (): Promise<number> => {
      const topicData = [{ name: topic, partitionData: [{ index: partition, records: batch }] }]
      const message = { transactionalId: null, acks: -1, timeoutMs: this.#plan.limitMs, topicData }
      const { responses } = await this.#connections.ask(
        await this.#leader(topic, partition, call),
        call.signal,
        APIS.produce,
        message,
      )
      const [answer] = responses[0]!.partitionResponses
      assertNoError(answer)
      return answer!.baseOffset
    }
    const baseOffset = await retried(send, call.signal).then(first =>
      isSentTwice ? retried(send, call.signal) : first,
    )
    call.answer.results = records.map((_, at) => ({ outcome: 'ok', place: { partition, offset: baseOffset + at } }))
    producer.sequences.set(`${topic}/${partition}`, sequence + records.length)
    this.#producers.push(producer)
  }

  /** Fetches each partition up to the end that its leader names. */
  async read({ topic, from }: Request<'read'>, call: RunningCall): Promise<void> {
    call.answer.records = []
    for (const partition of from === undefined ? (await this.#leaders(topic, call)).keys() : [from.partition]) {
      const node = await this.#leader(topic, partition, call)
      const end = await this.#offsetAt(TIMES.latest, topic, partition, { ...call, node })
      for (
        let offset = from?.offset ?? (await this.#offsetAt(TIMES.earliest, topic, partition, { ...call, node }));
        offset < end;
      ) {
        const topics = [{ topic, partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: FETCH_BYTES }] }]
        const { responses } = await this.#connections.ask(
          node,
          call.signal,
          APIS.fetch,
          { maxWaitMs: 500, minBytes: 1, topics },
          VERSIONS.fetch,
        )
        const answer = responses[0]?.partitions[0]
        assertNoError(answer)
        const [records, next] = await fetchedRecords(partition, answer!.records ?? new Uint8Array())
        if (next === undefined) throw new NoAnswer('NO_BATCH', `the fetch at offset ${offset} is empty`)
        // A consumer skips the records before its position. If that leaves none, the model gets them all.
        call.answer.records.push(...records.filter(record => record.offset >= offset || next <= offset))
        if (next <= offset) return
        offset = next
      }
    }
  }

  async trim({ topic, partition, offset }: Request<'trim'>, call: RunningCall): Promise<void> {
    const request = {
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, offset }] }],
      timeoutMs: this.#plan.limitMs,
    }
    const { topics } = await this.#connections.ask(
      await this.#leader(topic, partition, call),
      call.signal,
      APIS.deleteRecords,
      request,
    )
    assertNoError(topics[0]?.partitions[0])
  }

  async commit({ topic, group, partition, offset }: Request<'commit'>, call: RunningCall): Promise<void> {
    const partitions = [{ partitionIndex: partition, committedOffset: offset, committedMetadata: String(call.id) }]
    const request = { groupId: group, topics: [{ name: topic, partitions }] }
    const { topics } = await this.#connections.ask(
      await this.#coordinator(group, call),
      call.signal,
      APIS.offsetCommit,
      request,
    )
    assertNoError(topics[0]?.partitions[0])
  }

  async committed({ topic, group, partition }: Request<'committed'>, call: RunningCall): Promise<void> {
    const request = { groupId: group, topics: [{ name: topic, partitionIndexes: [partition] }] }
    const node = await this.#coordinator(group, call)
    const answer = await this.#connections.ask(node, call.signal, APIS.offsetFetch, request, VERSIONS.offsetFetch)
    const position = answer.topics[0]?.partitions[0]
    for (const part of [answer, position]) assertNoError(part)
    const { committedOffset: offset, metadata } = position!
    call.answer.commit = offset < 0 ? null : { offset, metadata: metadata ?? '' }
  }

  async #newProducer({ node, signal }: RunningCall): Promise<Producer> {
    const answer = await this.#connections.ask(node, signal, APIS.initProducerId, { transactionalId: null })
    assertNoError(answer)
    return { id: answer.producerId, epoch: answer.producerEpoch, sequences: new Map() }
  }

  /** The leader of each partition, as the call's node knows it. */
  async #leaders(name: string, { node, signal }: RunningCall): Promise<number[]> {
    const { topics } = await this.#connections.ask(node, signal, APIS.metadata, {
      topics: [{ name }],
      allowAutoTopicCreation: false,
    })
    assertNoError(topics[0])
    return topics[0]!.partitions.map(({ leaderId }) => leaderId)
  }

  /** Without a known leader, the call's node has to refuse the request. */
  async #leader(topic: string, partition: number, call: RunningCall): Promise<number> {
    const leader = (await this.#leaders(topic, call))[partition] ?? -1
    return leader > 0 ? leader : call.node
  }

  async #coordinator(key: string, { node, signal }: RunningCall): Promise<number> {
    const answer = await this.#connections.ask(node, signal, APIS.findCoordinator, { key }, VERSIONS.findCoordinator)
    assertNoError(answer)
    return answer.nodeId
  }

  async #offsetAt(
    timestamp: number,
    name: string,
    partitionIndex: number,
    { node, signal }: RunningCall,
  ): Promise<number> {
    const request = { replicaId: -1, topics: [{ name, partitions: [{ partitionIndex, timestamp }] }] }
    const answer = (await this.#connections.ask(node, signal, APIS.listOffsets, request)).topics[0]?.partitions[0]
    assertNoError(answer)
    return answer!.offset
  }
}

async function retried<T>(send: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (let sends = 1; ; sends++) {
    try {
      return await send()
    } catch (error) {
      if (!(error instanceof NoAnswer) || signal.aborted || sends === SENDS_MAX) throw error
    }
    await sleep(RETRY_MS)
  }
}
