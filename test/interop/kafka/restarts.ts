/**
 * Three services share a topic, each with a group and a client of its own: Java, kafkajs and the SDK. Every node is restarted
 * while records are appended. Each service has to see all of them, in order; what was not committed may come again.
 */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { text } from '@millrace/client'
import { sleep } from '@millrace/record/real-timers'
import { Kafka, logLevel } from 'kafkajs'
import type { TestCluster } from '../../../packages/testkit/src/index.ts'

const TOPIC = 'shared'
const PARTITIONS = 3
const APPEND_EVERY_MS = 5
const BETWEEN_RESTARTS_MS = 2_000
const STOP_MS = 15_000
const LAST_RECORDS_MS = 30_000

/** What one service has seen: values such as `2:17`, for record 17 of partition 2. */
class Seen {
  readonly #newest = new Map<string, number>()
  /** Those that came before an earlier one of their partition. */
  readonly early: string[] = []
  repeated = 0

  add(value: string): void {
    const [partition = '', number = ''] = value.split(':')
    const newest = this.#newest.get(partition) ?? -1
    if (Number(number) <= newest) this.repeated++
    else if (Number(number) > newest + 1) this.early.push(value)
    this.#newest.set(partition, Math.max(newest, Number(number)))
  }

  hasAll(counts: readonly number[]): boolean {
    return counts.every((count, partition) => this.#newest.get(String(partition)) === count - 1)
  }
}

/** @param jars of Kafka's tools @returns what is wrong, a line each */
export async function restartUnderThreeServices(cluster: TestCluster, jars: string): Promise<readonly string[]> {
  await using client = cluster.connect()
  await client.topics.create(TOPIC, { partitions: PARTITIONS })
  const topic = client.topic(TOPIC, { value: text })
  const services = { java: new Seen(), kafkajs: new Seen(), sdk: new Seen() }

  const java = spawn('java', [
    ...['-cp', `${jars}/*`, 'org.apache.kafka.tools.consumer.ConsoleConsumer', '--group', 'java', '--from-beginning'],
    ...['--topic', TOPIC, '--bootstrap-server', cluster.kafka.join()],
  ])
  let javaErrors = ''
  java.stderr.setEncoding('utf8').on('data', piece => {
    javaErrors += piece
  })
  createInterface({ input: java.stdout }).on('line', line => services.java.add(line))
  const kafkajsLog: string[] = []
  const kafkajs = new Kafka({
    brokers: [...cluster.kafka],
    logLevel: logLevel.INFO,
    logCreator:
      () =>
      ({ log }) =>
        kafkajsLog.push(JSON.stringify(log)),
  })
  const consumer = kafkajs.consumer({ groupId: 'js' })
  await consumer.connect()
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => services.kafkajs.add(message.value!.toString()) })
  const worker = topic.consume({ group: 'sdk', order: 'partition' }).run(({ value }) => services.sdk.add(value))

  const counts = new Array<number>(PARTITIONS).fill(0)
  let isOver = false
  const appended = (async () => {
    for (let at = 0; !isOver; at = (at + 1) % PARTITIONS) {
      await topic.append({ value: `${at}:${counts[at]}`, partition: at })
      counts[at]!++
      await sleep(APPEND_EVERY_MS)
    }
  })()
  for (const node of cluster.nodes) {
    await sleep(BETWEEN_RESTARTS_MS)
    await node.stop(STOP_MS)
    await node.restart()
  }
  isOver = true
  await appended
  const untilMs = Date.now() + LAST_RECORDS_MS
  const all = Object.entries(services)
  while (Date.now() < untilMs && !all.every(([, seen]) => seen.hasAll(counts))) await sleep(50)
  java.kill('SIGKILL')
  await Promise.all([consumer.disconnect(), worker.stop()])
  const repeated = all.map(([name, seen]) => `${name} ${seen.repeated}`).join(', ')
  process.stdout.write(`${counts.reduce((sum, count) => sum + count, 0)} records; came again: ${repeated}\n`)
  if (!services.java.hasAll(counts)) process.stdout.write(`java: ${javaErrors}\n`)
  if (!services.kafkajs.hasAll(counts)) process.stdout.write(`kafkajs:\n${kafkajsLog.join('\n')}\n`)
  return all.flatMap(([name, seen]) => [
    ...(seen.hasAll(counts) ? [] : [`${name} has not seen the last records`]),
    ...seen.early.slice(0, 3).map(value => `${name} got ${value} before an earlier record`),
  ])
}
