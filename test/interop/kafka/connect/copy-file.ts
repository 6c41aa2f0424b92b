/**
 * Two workers of Kafka Connect copy a growing file through a topic into another file, while every node is restarted. Each line
 * has to arrive, in order; Connect may repeat lines. Then the workers are restarted, and have to go on exactly where they were,
 * with the configurations that compaction has left.
 */
import { appendFileSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { devNull } from 'node:os'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { Client } from '@millrace/client'
import { clearInterval, setInterval } from '@millrace/record/real-timers'
import { freePorts, type TestCluster, temporaryFolder, waitFor } from '../../../../packages/testkit/src/index.ts'
import { churn } from './churn.ts'
import { ConnectWorker, OWN_TOPICS } from './connect-worker.ts'

const TOPIC = 'lines'
const WORKERS = 2
const LINES_AT_A_TIME = 20
const WRITE_EVERY_MS = 100
const WAIT_MS = 180_000
const STOP_MS = 15_000

/** The source file, whose lines are their own numbers, and the sink's. */
class Files {
  readonly source: string
  readonly sink: string
  written = 0

  constructor(folder: string) {
    this.source = join(folder, 'source.txt')
    this.sink = join(folder, 'sink.txt')
    for (const file of [this.source, this.sink]) writeFileSync(file, '')
  }

  writeLines(): void {
    appendFileSync(this.source, Array.from({ length: LINES_AT_A_TIME }, () => `${this.written++}\n`).join(''))
  }

  /** Without a last line that is not complete. */
  get copied(): readonly number[] {
    return readFileSync(this.sink, 'utf8').split('\n').slice(0, -1).map(Number)
  }

  /** Waits for the last line that is written now. */
  async untilCopied(): Promise<void> {
    const last = this.written - 1
    await until(`line ${last} in the sink's file`, () => this.copied.includes(last))
  }
}

/** @returns what is wrong, a line each */
export async function copyFileWithConnect(
  cluster: TestCluster,
  jars: string,
  churnMinutes: number,
): Promise<readonly string[]> {
  using folder = temporaryFolder('connect')
  await using client = cluster.connect()
  const files = new Files(folder.path)
  const ports = await freePorts(WORKERS)
  const workers = ports.map(port => new ConnectWorker({ jars, folder: folder.path, brokers: cluster.kafka, port }))
  const problems: string[] = []
  try {
    await startAll(workers)
    problems.push(...(await ownTopicProblems(client)))
    files.writeLines()
    await addConnectors(workers[0]!, cluster, files)
    await churn(cluster, churnMinutes, padding => {
      files.writeLines()
      const settings = { 'connector.class': 'FileStreamSink', file: devNull, topics: TOPIC, padding }
      return putConnector(workers[0]!, 'changing', settings)
    })
    await restartNodes(cluster, files)
    problems.push(...orderProblems(files.copied))
    problems.push(...(await restartWorkers(workers, client, files)))
  } catch (error) {
    problems.push(String(error))
  } finally {
    await Promise.all(workers.map(worker => worker.stop()))
  }
  if (problems.length > 0) for (const worker of workers) process.stdout.write(`${worker.complaints}\n`)
  process.stdout.write(`${files.written} lines were written, ${files.copied.length} have arrived\n`)
  return problems
}

function until<T>(what: string, ask: () => Promise<T | false> | T | false): Promise<T> {
  return waitFor(ask, { what, timeoutMs: WAIT_MS, everyMs: 500 })
}

async function startAll(workers: readonly ConnectWorker[]): Promise<void> {
  for (const worker of workers) await worker.start()
  for (const worker of workers) await until('a healthy worker', () => worker.call('/health'))
}

/** Nodes create no topic on their own here, so Connect has asked for these. */
async function ownTopicProblems(client: Client): Promise<readonly string[]> {
  const problems: string[] = []
  const partitionCounts = { [OWN_TOPICS.config]: 1, [OWN_TOPICS.offset]: 25, [OWN_TOPICS.status]: 5 }
  for (const [name, partitions] of Object.entries(partitionCounts)) {
    const { config } = await client.topics.describe(name)
    if (config.partitions !== partitions || config.replication !== 3 || config.cleanupPolicy !== 'compact')
      problems.push(`topic ${name} has the settings ${JSON.stringify(config)}`)
  }
  return problems
}

function putConnector(worker: ConnectWorker, name: string, settings: object): Promise<unknown> {
  return until(`the connector ${name}`, () => worker.call(`/connectors/${name}/config`, settings))
}

async function addConnectors(worker: ConnectWorker, cluster: TestCluster, files: Files): Promise<void> {
  await putConnector(worker, 'source', {
    'connector.class': 'FileStreamSource',
    file: files.source,
    topic: TOPIC,
    'topic.creation.default.partitions': 1,
    'topic.creation.default.replication.factor': -1,
  })
  await until(`the topic ${TOPIC}`, () => cluster.leaders(TOPIC))
  await putConnector(worker, 'sink', { 'connector.class': 'FileStreamSink', file: files.sink, topics: TOPIC })
  await files.untilCopied()
}

/** First each node is killed, then each is stopped in order. So every leader changes, and the coordinator of the groups. */
async function restartNodes(cluster: TestCluster, files: Files): Promise<void> {
  const writer = setInterval(() => files.writeLines(), WRITE_EVERY_MS)
  try {
    for (const how of ['killed', 'stopped'])
      for (const node of cluster.nodes) {
        await (how === 'killed' ? node.crash() : node.stop(STOP_MS))
        await node.restart()
        await files.untilCopied()
        process.stdout.write(`node ${node.node} was ${how}, and lines arrive again\n`)
      }
  } finally {
    clearInterval(writer)
  }
  await files.untilCopied()
}

function orderProblems(lines: readonly number[]): readonly string[] {
  let next = 0
  for (const line of lines) {
    if (!(line <= next)) return [`line ${line} has arrived before line ${next}`]
    if (line === next) next++
  }
  return []
}

interface Offsets {
  readonly offsets: readonly { readonly offset: { readonly position?: number; readonly kafka_offset?: number } }[]
}

/** Without their offsets, the source would read its file again, and the sink its topic. */
async function restartWorkers(
  workers: readonly ConnectWorker[],
  client: Client,
  files: Files,
): Promise<readonly string[]> {
  const worker = workers[0]!
  const offsetOf = async (name: string) =>
    (await worker.call<Offsets>(`/connectors/${name}/offsets`)).offsets[0]?.offset
  await until('the offsets of both connectors', async () => {
    const { partitions } = await client.topics.describe(TOPIC)
    const [source, sink] = [await offsetOf('source'), await offsetOf('sink')]
    return source?.position === statSync(files.source).size && sink?.kafka_offset === partitions[0]!.highWatermark
  })
  await Promise.all(workers.map(each => each.stop()))
  const [copiedBefore, first] = [files.copied.length, files.written]
  files.writeLines()
  await startAll([worker])
  await files.untilCopied()
  const connectors = (await worker.call<string[]>('/connectors')).toSorted().join()
  const lines = files.copied.slice(copiedBefore)
  const expected = Array.from({ length: LINES_AT_A_TIME }, (_, at) => first + at)
  return [
    ...(connectors === 'changing,sink,source' ? [] : [`a restarted worker has the connectors "${connectors}"`]),
    ...(isDeepStrictEqual(lines, expected)
      ? []
      : [`a restarted worker has copied ${lines.length} lines from ${lines[0]} on, not only those from ${first} on`]),
  ]
}
