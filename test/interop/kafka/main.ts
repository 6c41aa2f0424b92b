/**
 * `pnpm kafka [NAME…]`: tests of Kafka clients, by their own projects and with their own tools, against a cluster of three
 * nodes, and a comparison of answers with those of Kafka itself. Ends with `N passed, N failed`.
 */
import { spawn } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'
import { sleep } from '@millrace/record/real-timers'
import type { NotRun } from '../../../bench/src/peers/cluster.ts'
import { onPath } from '../../../bench/src/peers/server-process.ts'
import { startKafkaCluster } from '../../../bench/src/peers/servers/kafka.ts'
import { startCluster, type TestCluster, temporaryFolder } from '../../../packages/testkit/src/index.ts'
import { scriptArguments } from '../../runner/script-arguments.ts'
import { SEGMENT_BYTES } from './comparison/compacted-reads.ts'
import { answersOf, compare } from './comparison/compare.ts'
import { connectJars } from './connect/connect-jars.ts'
import { copyFileWithConnect } from './connect/copy-file.ts'
import { mirrorFromKafka } from './connect/mirror.ts'
import { appendLines, CODECS, firstDifference, readLines } from './kcat.ts'
import { restartUnderThreeServices } from './restarts.ts'

const SHARED = resolve(process.env.SHARED ?? '../shared')
const PEERS = process.env.PEERS_HOME ?? join(homedir(), '.peers')
const FRANZ_GO = { module: 'github.com/twmb/franz-go', version: 'v1.22.4' }
const SMALL_SEGMENTS = { 'storage.segmentBytesMax': SEGMENT_BYTES }

interface Result {
  readonly passed: number
  readonly failed: number
}

/** Runs a command whose output people see as well. */
async function output(
  command: string,
  args: readonly string[],
  { cwd = process.cwd(), env = {} }: { readonly cwd?: string; readonly env?: Readonly<Record<string, string>> } = {},
): Promise<{ readonly code: number | null; readonly text: string }> {
  const child = spawn(command, args, { cwd, env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'pipe'] })
  let text = ''
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', piece => {
      text += piece
      process.stdout.write(piece)
    })
  const code = await new Promise<number | null>((done, fail) => child.once('error', fail).once('close', done))
  return { code, text }
}

function counted(text: string): Result {
  const [, passed = 0, failed = 1] = /(\d+) passed, (\d+) failed\s*$/.exec(text) ?? []
  return { passed: Number(passed), failed: Number(failed) }
}

/** Those of kafkajs, compared with what passes on Kafka itself. */
async function kafkajs({ kafka }: TestCluster): Promise<Result> {
  const ports = kafka.map(address => address.split(':')[1]).join(' ')
  const { text } = await output(join(SHARED, 'conformance/kafkajs/run'), [ports])
  return counted(text)
}

const GO_TESTS =
  '^(TestClient_Produce|TestGroupSimple|TestAddRemovePartitions|TestIssue(325|337|434|648|865)|TestPauseIssue.*|TestPing)$'

/** Those of franz-go that need neither transactions nor internal topics. */
async function franzGo({ kafka }: TestCluster): Promise<Result> {
  const folder = join(homedir(), '.cache/millrace-franz-go')
  const program = join(folder, 'kgo.test')
  if (!existsSync(program)) {
    mkdirSync(folder, { recursive: true })
    const { module, version } = FRANZ_GO
    if (!existsSync(join(folder, 'go.mod'))) await output('go', ['mod', 'init', 'judge'], { cwd: folder })
    await output('go', ['get', '-t', `${module}/pkg/kgo@${version}`], { cwd: folder })
    await output('go', ['test', '-c', '-o', program, `${module}/pkg/kgo`], { cwd: folder })
  }
  const env = { KGO_SEEDS: kafka.join(), KGO_TEST_RF: '3', KGO_TEST_RECORDS: '5000' }
  const { text } = await output(program, ['-test.v', '-test.run', GO_TESTS], { cwd: folder, env })
  const count = (result: string): number => [...text.matchAll(new RegExp(`^--- ${result}:`, 'gm'))].length
  return { passed: count('PASS'), failed: Math.max(count('FAIL'), count('PASS') === 0 ? 1 : 0) }
}

const LINES = 100_000
const KILL_MS = 3_000

/** A file goes into one partition and comes back, with each codec, while the leader is killed again and again. */
async function kcat(cluster: TestCluster): Promise<Result> {
  using folder = temporaryFolder('kcat')
  const [sent, received] = [join(folder.path, 'sent'), join(folder.path, 'received')]
  writeFileSync(sent, Array.from({ length: LINES }, (_, i) => `${i} ${'x'.repeat(i % 100)}\n`).join(''))
  await using client = cluster.connect()
  let failed = 0
  for (const codec of CODECS) {
    const topic = `lines-${codec}`
    await client.topics.create(topic, { partitions: 1 })
    let kills = 0
    let isOver = false
    const appended = appendLines(cluster.kafka, topic, sent, codec, ['batch.num.messages=20', 'linger.ms=0']).finally(
      () => {
        isOver = true
      },
    )
    const killed = (async () => {
      while (!isOver) {
        const [leader] = await cluster.leaders(topic)
        const node = cluster.nodes[leader! - 1]!
        await node.crash()
        kills++
        await sleep(KILL_MS / 3)
        await node.start()
        await node.ready()
        await sleep(KILL_MS)
      }
    })()
    const problem = await appended.then(
      () => undefined,
      (error: Error) => error.message,
    )
    await killed
    await readLines(cluster.kafka, topic, received)
    const line = await firstDifference(sent, received)
    const isGood = problem === undefined && line === 0
    if (!isGood) failed++
    const verdict = isGood ? 'ok' : `FAILED ${problem ?? `from line ${line} on`}`
    process.stdout.write(`kcat ${codec}: ${verdict}, ${kills} leaders killed\n`)
  }
  return { passed: CODECS.length - failed, failed }
}

/** Kafka's own tools. */
async function java(cluster: TestCluster): Promise<Result> {
  await using client = cluster.connect()
  await client.topics.create('perf', { partitions: 3 })
  const servers = ['--bootstrap-server', cluster.kafka.join()]
  const tools: readonly (readonly [name: string, args: readonly string[]])[] = [
    [
      'ProducerPerformance',
      ['--topic', 'perf', '--num-records', '50000', '--record-size', '100', '--throughput', '-1', ...servers],
    ],
    ['ConsumerPerformance', ['--topic', 'perf', '--num-records', '50000', ...servers]],
  ]
  let failed = 0
  for (const [name, args] of tools) {
    const path = `${join(PEERS, 'kafka/lib')}/*`
    const { code } = await output('java', ['-cp', path, `org.apache.kafka.tools.${name}`, ...args])
    if (code !== 0) failed++
    process.stdout.write(`${name}: ${code === 0 ? 'ok' : 'FAILED'}\n`)
  }
  return { passed: tools.length - failed, failed }
}

async function restarts(cluster: TestCluster): Promise<Result> {
  return resultOf(await restartUnderThreeServices(cluster, join(PEERS, 'kafka/lib')))
}

/** Its nodes create no topics automatically: Connect has to. */
async function connect(churnMinutes: number): Promise<Result | NotRun> {
  const jars = connectJars()
  if (typeof jars !== 'string') return jars
  await using cluster = await startCluster({
    kafka: true,
    secure: false,
    settings: { 'kafka.autoCreateTopics': false, ...SMALL_SEGMENTS },
  })
  return resultOf(await copyFileWithConnect(cluster, jars, churnMinutes))
}

async function mirror(): Promise<Result | NotRun> {
  const jars = connectJars()
  if (typeof jars !== 'string') return jars
  return await withKafka(async source => {
    await using cluster = await startCluster({ kafka: true, secure: false })
    return resultOf(await mirrorFromKafka(source, cluster, jars))
  })
}

function resultOf(problems: readonly string[]): Result {
  for (const problem of problems) process.stdout.write(`FAILED ${problem}\n`)
  return { passed: problems.length === 0 ? 1 : 0, failed: problems.length }
}

/** @returns why it cannot run here, if that is so */
async function comparison(): Promise<Result | NotRun> {
  if (!onPath('kcat')) return { notRun: 'no kcat on PATH' }
  const shared = { nowMs: Date.now(), kafkaDefaults: new Map<string, string>() }
  const ofKafka = await withKafka(address => answersOf(address, shared))
  if ('notRun' in ofKafka) return ofKafka
  await using cluster = await startCluster({ nodes: 1, kafka: true, secure: false, settings: SMALL_SEGMENTS })
  const { passed, equal, problems } = compare(ofKafka, await answersOf(cluster.kafka[0]!, shared))
  for (const problem of problems) process.stdout.write(`FAILED ${problem}\n`)
  process.stdout.write(`${ofKafka.size} requests: ${equal} answers are equal, ${passed - equal} differ as intended\n`)
  return { passed, failed: problems.length }
}

/** Runs one node of Kafka itself. */
async function withKafka<T>(use: (address: string) => Promise<T>): Promise<T | NotRun> {
  using folder = temporaryFolder('kafka')
  const peers = { home: PEERS, scripts: join(SHARED, 'peers'), durability: 'own' } as const
  const started = await startKafkaCluster(folder.path, peers, 1)
  if ('notRun' in started) return started
  await using kafka = started
  if (kafka.client.system !== 'kafka') throw new TypeError(`${kafka.version} has no Kafka clients`)
  process.stdout.write(`asking ${kafka.version.split(',')[0]}\n`)
  return await use(kafka.client.brokers[0]!)
}

function onThreeNodes(judge: (cluster: TestCluster) => Promise<Result>): () => Promise<Result> {
  return async () => {
    const settings = { 'kafka.autoCreateTopics': true }
    await using cluster = await startCluster({ kafka: true, secure: false, settings })
    return await judge(cluster)
  }
}

const JUDGES: Readonly<Record<string, () => Promise<Result | NotRun>>> = {
  comparison,
  kafkajs: onThreeNodes(kafkajs),
  'franz-go': onThreeNodes(franzGo),
  kcat: onThreeNodes(kcat),
  java: onThreeNodes(java),
  restarts: onThreeNodes(restarts),
  connect: () => connect(1),
  'connect-long': () => connect(30),
  mirror,
}

const names = scriptArguments.length > 0 ? scriptArguments : Object.keys(JUDGES)
const unknown = names.find(name => JUDGES[name] === undefined)
if (unknown !== undefined) throw new RangeError(`there is no ${unknown}, only ${Object.keys(JUDGES).join(', ')}`)
const total = { passed: 0, failed: 0 }
for (const name of names) {
  const result = await JUDGES[name]!()
  if ('notRun' in result) {
    process.stdout.write(`${name}: not run: ${result.notRun}\n`)
    continue
  }
  const { passed, failed } = result
  process.stdout.write(`${name}: ${passed} passed, ${failed} failed\n`)
  total.passed += passed
  total.failed += failed
}
process.stdout.write(`${total.passed} passed, ${total.failed} failed\n`)
process.exitCode = total.failed === 0 ? 0 : 1
