/**
 * A producer and a consumer of kafkajs. The consumer gets each record, and the group's position follows it. A record may come
 * twice, as in Kafka, unless its commit was confirmed before it was fetched.
 */
import { Partitioners } from 'kafkajs'
import { waitFor } from '../../../end-to-end/base/testkit.ts'
import { type Finding, finding, type Span, since } from '../base/findings.ts'
import type { Feature } from '../base/program.ts'
import { named, type Value } from '../base/records.ts'

const TOPIC = 'kafka'
const GROUP = 'consumers'
const CONSUMER_WAIT_MS = 3_000

export const kafka: Feature = async program => {
  const { stage, ledger } = program
  await program.createTopic(TOPIC)
  const received = new Set<string>()
  const committed = new Map<string, Span & { readonly partition: number }>()
  // kafkajs keeps its position in a partition that a new topic lacks, and uses it when that partition is added much later.
  const positionTimes = new Map<number, number>()
  // A consumer whose offset is out of range starts the partition again. kafkajs reports that only in its log.
  const client = stage.kafka(undefined, ({ message, partition }) => {
    if (!message.startsWith('Offset out of range')) return
    const span = since(positionTimes.get(partition) ?? Date.now())
    positionTimes.delete(partition)
    program.findings.push(finding('OFFSET_OUT_OF_RANGE', `the consumer has reset partition ${partition}`, span))
    for (const [name, commit] of committed) if (commit.partition === partition) committed.delete(name)
  })

  // As with Kafka, a consumer finds added partitions when it renews its metadata.
  const consumer = client.consumer({
    groupId: GROUP,
    heartbeatInterval: 500,
    maxWaitTimeInMs: 500,
    metadataMaxAge: 1_000,
  })
  stage.resources.defer(() => consumer.disconnect())
  // kafkajs has a fetcher for each node. After a change of leaders, two of them can ask for the same offset.
  const fetchStarts = new Map<number, number>()
  consumer.on('consumer.fetch_start', ({ payload }) => fetchStarts.set(payload.nodeId, Date.now()))
  consumer.on('consumer.group_join', () => fetchStarts.clear())
  program.groups.push([TOPIC, GROUP])
  program.keepRunning(async () => {
    const crashed = Promise.withResolvers<void>()
    const removeListener = consumer.on('consumer.crash', ({ payload }) => payload.restart || crashed.resolve())
    await consume().catch(() => crashed.resolve())
    await crashed.promise.finally(removeListener)
  })

  async function consume(): Promise<void> {
    await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
    await consumer.run({
      autoCommit: false,
      async eachMessage({ partition, message }) {
        if (message.value === null) return
        const { name }: Value = JSON.parse(String(message.value))
        const [fromMs, commit] = [Date.now(), committed.get(name)]
        positionTimes.set(partition, fromMs)
        if (commit !== undefined && commit.toMs >= Math.min(...fetchStarts.values())) return
        if (commit !== undefined) program.findings.push(finding('repeated', `${name} came after its commit`, commit))
        received.add(name)
        await consumer.commitOffsets([{ topic: TOPIC, partition, offset: String(Number(message.offset) + 1) }])
        committed.set(name, { ...since(fromMs), partition })
      },
    })
  }

  // Without retries, since those of kafkajs may store a record twice.
  const producer = client.producer({
    retry: { retries: 0 },
    metadataMaxAge: 1_000,
    createPartitioner: Partitioners.DefaultPartitioner,
  })
  stage.resources.defer(() => producer.disconnect())
  program.repeatUnretried('records from producer to consumer', async number => {
    const value = named(`record-${number}`)
    await producer.connect()
    await program.append(value.name, async () => {
      const messages = [{ key: `key-${number % 7}`, value: JSON.stringify(value) }]
      const [answer] = await producer.send({ topic: TOPIC, messages })
      return { partition: answer!.partition, offset: Number(answer!.baseOffset) }
    })
    // A Kafka consumer notices that a log has become shorter only while its position is behind the end.
    await waitFor(() => received.has(value.name), { what: value.name, timeoutMs: CONSUMER_WAIT_MS })
  })

  return async () => {
    const { records, findings } = await program.compare(TOPIC)
    const { partitions } = await stage.client.groups.describe(TOPIC, GROUP)
    const undone = records.flatMap(({ name, partition, offset }): Finding[] => {
      if (!received.has(name)) return [finding('missing', `${name} was not consumed`, ledger.spanOf(name))]
      const isAhead = committed.has(name) && partitions[partition]!.cursor <= offset
      return isAhead ? [finding('missing', `the group stands before ${name}`, committed.get(name))] : []
    })
    return [...findings, ...undone]
  }
}
