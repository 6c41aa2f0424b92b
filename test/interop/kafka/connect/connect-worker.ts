/** A worker of Kafka Connect in distributed mode: its process, and its REST API on the loopback address. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ServerProcess } from '../../../../bench/src/peers/server-process.ts'

/** Connect's own topics, by the word with which its settings begin. It creates them. */
export const OWN_TOPICS = { config: 'connect-configs', offset: 'connect-offsets', status: 'connect-status' } as const

export const JVM = [
  '-Xmx256m',
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-Dorg.slf4j.simpleLogger.showDateTime=true',
]
const MAIN = 'org.apache.kafka.connect.cli.ConnectDistributed'
const CALL_MS = 30_000
const COMPLAINTS_MAX = 30

export interface WorkerOptions {
  readonly jars: string
  /** For its settings and its log. */
  readonly folder: string
  readonly brokers: readonly string[]
  /** Port of the worker's REST API. */
  readonly port: number
}

export class ConnectWorker {
  readonly #options: WorkerOptions
  #process: ServerProcess | undefined

  constructor(options: WorkerOptions) {
    this.#options = options
  }

  /** Does not wait until it serves. */
  async start(): Promise<void> {
    const { jars, folder, port } = this.#options
    const file = join(folder, `${port}.properties`)
    writeFileSync(file, propertiesOf(this.#options))
    const command = ['java', ...JVM, '-cp', join(jars, '*'), MAIN, file]
    this.#process = await ServerProcess.start(`the worker on port ${port}`, command, this.#logFile)
  }

  async stop(): Promise<void> {
    await this.#process?.stop()
  }

  /** A GET, or with a body a PUT. @throws Error unless it succeeds */
  async call<T>(path: string, body?: object): Promise<T> {
    this.#process?.check()
    const answer = await fetch(`http://127.0.0.1:${this.#options.port}${path}`, {
      signal: AbortSignal.timeout(CALL_MS),
      headers: { 'content-type': 'application/json' },
      ...(body !== undefined && { method: 'PUT', body: JSON.stringify(body) }),
    })
    if (!answer.ok) throw new Error(`${path}: ${answer.status} ${await answer.text()}`)
    return (await answer.json()) as T
  }

  /** The last warnings and errors of its log. */
  get complaints(): string {
    if (this.#process === undefined) return ''
    const lines = readFileSync(this.#logFile, 'utf8').split('\n')
    const complaints = lines.filter(line => / (WARN|ERROR) |^\S+(Exception|Error)\b|^Caused by/.test(line))
    return [`${this.#process.name}:`, ...complaints.slice(-COMPLAINTS_MAX)].join('\n')
  }

  get #logFile(): string {
    return join(this.#options.folder, `${this.#options.port}.log`)
  }
}

/** Partitions, replicas and settings of Connect's own topics are left to its defaults. */
function propertiesOf({ brokers, port }: WorkerOptions): string {
  return [
    `bootstrap.servers=${brokers.join()}`,
    'group.id=connect',
    `listeners=http://127.0.0.1:${port}`,
    'plugin.discovery=service_load',
    'key.converter=org.apache.kafka.connect.json.JsonConverter',
    'value.converter=org.apache.kafka.connect.json.JsonConverter',
    ...Object.entries(OWN_TOPICS).map(([kind, name]) => `${kind}.storage.topic=${name}`),
    'offset.flush.interval.ms=1000',
    '',
  ].join('\n')
}
