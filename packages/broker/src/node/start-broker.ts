/** Runs a broker of one node in the caller's process, for tests and small tools. In memory by default, or durable. */
import { randomUUID } from 'node:crypto'
import { hashToken, newToken } from '@millrace/credentials'
import type { LogError } from '@millrace/log-store'
import type { NodeTiming } from '@millrace/raft-node'
import { createMemoryNetwork } from '@millrace/raft-node/memory'
import {
  checkNumber,
  checkOptions,
  MillraceError,
  TOPIC_FIELDS,
  type TopicSettings,
  topicConfigJson,
} from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { TopicConfig } from '@millrace/topics'
import pino, { type Logger } from 'pino'
import { type Address, formatAddress } from '../base/config/address.ts'
import { loadConfig } from '../base/config/load-config.ts'
import type { NodeConfig } from '../base/config/node-config.ts'
import { certifiedClusterId, NodeTls } from '../base/config/node-tls.ts'
import { checkPlaintext } from '../base/config/plaintext.ts'
import { BrokerCounters } from '../base/support/counters.ts'
import { MovableClock } from '../base/support/movable-clock.ts'
import { StartError } from '../base/support/start-error.ts'
import { retryOnLeaderChange } from '../core/calls/routing.ts'
import { waitForLeaders } from '../core/catalogue/leader-wait.ts'
import { awaitFeatureLevel } from '../core/catalogue/level-rise.ts'
import { logNamedSettings } from '../core/catalogue/topic-admin.ts'
import { catchUp } from '../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../core/cluster/broker-context.ts'
import { checkIntent, foundingOf, type NodeIdentity } from '../core/storage/founding.ts'
import { lockStorage, memoryStorage, type Storage } from '../core/storage/node-storage.ts'
import { untilIdle } from './group-idle.ts'
import type { IdleOptions } from './idle-options.ts'
import { initNode } from './init-node.ts'
import { type NodePorts, openPorts } from './ports.ts'
import { type RunningNode, runNode } from './running-node.ts'

/** Topic configuration fields that the catalogue stores in addition to the public settings. */
type StoredSettings = {
  readonly [name in Exclude<keyof TopicConfig, keyof TopicSettings>]?: TopicConfig[name] | undefined
}

type NewTopicConfig = TopicSettings & StoredSettings

/** Options of `startBroker`. */
export interface StartBrokerOptions {
  /** Folder for all data, which is created if it is missing. Default: memory. */
  readonly dataDir?: string | undefined
  /** Topics to create before the promise resolves, each with its `TopicConfig`. Existing ones are treated as by `topics.ensure`. */
  readonly topics?: Readonly<Record<string, NewTopicConfig>> | undefined
  /** Client port on 127.0.0.1. The default, 0, selects any free port. */
  readonly port?: number | undefined
  /**
   * Enables the Kafka listener at `broker.kafka`, with automatic topic creation. Default: disabled. The port defaults
   * to any free one.
   */
  readonly kafka?: boolean | { readonly port?: number | undefined } | undefined
  /** Settings by dotted name, as docs/reference/settings.md lists them: `{ 'limits.readBufferBytesMax': '2MiB' }`. */
  readonly settings?: Readonly<Record<string, unknown>> | undefined
  /** Logger for the broker. Default: silent. */
  readonly log?: Logger | undefined
  /** Called if the disk fails, with `dataDir`. Default: throws the error, which ends the process. */
  readonly onFatal?: ((error: LogError) => void) | undefined
}

/** A broker of one node that runs in this process. Pass it to `connect`. */
export interface Broker {
  /** Base URL, for `connect(broker)` and for `fetch`. */
  readonly url: string
  /** The address to which the client port is bound, with the actual port number. */
  readonly address: Address
  /** Kafka address as `host:port`: `new Kafka({ brokers: [broker.kafka] })`. '' without the option `kafka`. */
  readonly kafka: string
  /** Id of the broker's cluster. */
  readonly clusterId: string
  /** The first administrator's token. Set only with `auth.enabled`, and only on the start that created the data. */
  readonly adminToken?: string
  /**
   * Advances an in-memory broker's clock. Scheduled records that become due are released, each with its due time, and
   * the promise resolves when they can be read. Retries, released records, leases and rate limits of consumer groups
   * follow the clock too, and so do the leases of streams whose writers have ended. Does not wait for handlers; use
   * `idle` for that.
   *
   * @throws MillraceError UNSUPPORTED with `dataDir`
   */
  advanceTime(ms: number): Promise<void>
  /**
   * Resolves when no worker of a consumer group holds a record, none is due, and all in-flight results and last records
   * of flows have arrived. Parked and scheduled records are not due, nor are records awaiting a retry or queued behind
   * one with the same key.
   *
   * @throws MillraceError CANCELLED on timeout, listing the outstanding work; UNKNOWN_TOPIC
   */
  idle(topic: string, group: string, options?: IdleOptions): Promise<void>
  /** Stops the broker and closes its ports. Without `dataDir`, its data is lost. */
  close(): Promise<void>
  /** Calls `close` at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * Timeout of the startup wait for partition leaders, since a damaged replica never leads. The other partitions still
 * work.
 */
const LEADERS_WAIT_MS = 5_000

/** Raft timing of a single-node broker: short, since there are no other nodes to wait for. */
export const ALONE_TIMING: NodeTiming = { heartbeatMs: 20, electionTimeoutMinMs: 50 }

/**
 * Starts a broker on 127.0.0.1.
 *
 * @example
 * await using broker = await startBroker({ topics: { orders: { partitions: 3 } } })
 * const client = connect(broker)
 * @throws StartError PORT_IN_USE, FOLDER_IN_USE, FOLDER_NOT_WRITABLE and the like; MillraceError for unknown options and bad topics
 */
export async function startBroker(options: StartBrokerOptions = {}): Promise<Broker> {
  checkStartOptions(options)
  const { port = 0, settings = {} } = options
  const flags = { 'listen.client': `127.0.0.1:${port}`, ...kafkaSettings(options.kafka), ...settings }
  const config = loadConfig({ flags })
  const log = options.log ?? pino({ level: 'silent' })
  for (const warning of checkPlaintext(config)) log.warn(warning)
  const counters = new BrokerCounters()
  const certified = certifiedClusterId(config)
  const tls =
    certified === undefined ? undefined : NodeTls.open(config, { clusterId: certified, nodeId: config.node }, log)
  const ports = await openPorts({ config, tls, admin: false, counters, log })
  const { storage, adminToken } = await openStorage(options, config, certified, log).catch(async (error: unknown) => {
    await ports.close(0)
    throw error
  })
  const clock = options.dataDir === undefined ? new MovableClock() : undefined
  const node = await runAlone(config, storage, ports, counters, clock, log)
  try {
    await node.checksTokens
    await createTopics(node.context, options.topics ?? {})
    await node.context.readiness.watch()
  } catch (error) {
    await node.close()
    throw error
  }
  const { url, address, kafka, clusterId, close } = node
  const token = adminToken === undefined ? {} : { adminToken }
  const advanceTime = (ms: number): Promise<void> => advance(node.context, clock, ms)
  const idle: Broker['idle'] = (topic, group, limits) => untilIdle(node.context, topic, group, limits)
  return { url, address, kafka, clusterId, ...token, advanceTime, idle, close, [Symbol.asyncDispose]: close }
}

/**
 * Validates the options before anything is opened.
 * @throws MillraceError INVALID_ARGUMENT
 */
function checkStartOptions(options: StartBrokerOptions): void {
  checkOptions('startBroker()', options, ['dataDir', 'topics', 'port', 'kafka', 'settings', 'log', 'onFatal'])
  if (typeof options.kafka !== 'boolean') checkOptions('kafka', options.kafka, ['port'])
  for (const [name, config] of Object.entries(options.topics ?? {}))
    checkOptions(`topic ${name}`, config, Object.keys(TOPIC_FIELDS), ['untilConsumed', 'replicationBy'])
}

function kafkaSettings(kafka: StartBrokerOptions['kafka'] = false): Readonly<Record<string, unknown>> {
  if (kafka === false) return {}
  const { port = 0 } = kafka === true ? {} : kafka
  return { 'listen.kafka': `127.0.0.1:${port}`, 'kafka.autoCreateTopics': true }
}

interface OpenedStorage {
  readonly storage: Storage
  readonly adminToken?: string | undefined
}

/** @param clusterId the cluster id in the node's certificate, if it has one */
async function openStorage(
  options: StartBrokerOptions,
  config: NodeConfig,
  clusterId: string | undefined,
  log: Logger,
): Promise<OpenedStorage> {
  const { dataDir } = options
  if (dataDir === undefined) {
    const adminToken = config.auth.enabled ? newToken() : undefined
    const tokenHash = adminToken === undefined ? '' : hashToken(adminToken).toString('hex')
    return {
      storage: memoryStorage({ clusterId: clusterId ?? randomUUID(), nodeId: config.node }, tokenHash),
      adminToken,
    }
  }
  const founding = await foundingOf(dataDir)
  checkIntent(founding, { ...config, dataDir })
  if (founding.state === 'joining') {
    const reason = 'is prepared to join a cluster of several nodes: start it with millrace serve'
    throw new StartError('CONFIG_INVALID', `data folder ${dataDir} ${reason}`)
  }
  const isNew = founding.state === 'none' || founding.state === 'begun'
  const adminToken = isNew ? (await initNode({ ...config, dataDir })).adminToken : undefined
  const onFatal =
    options.onFatal ??
    ((error: LogError) => {
      throw error
    })
  const expected: Partial<NodeIdentity> = { nodeId: config.node, ...(clusterId !== undefined && { clusterId }) }
  const { storage, snapshots } = config
  const folder = await lockStorage({ dataDir, storage, snapshotsRetained: snapshots.retained, expected, onFatal, log })
  return { storage: await folder.open(), adminToken }
}

function runAlone(
  config: NodeConfig,
  storage: Storage,
  ports: NodePorts,
  counters: BrokerCounters,
  clock: MovableClock | undefined,
  log: Logger,
): Promise<RunningNode> {
  const { nodeId } = storage.identity
  const clientUrl = `http://${formatAddress(ports.client)}`
  return runNode({
    config,
    storage,
    ports,
    transport: createMemoryNetwork().transport(nodeId),
    nodes: [{ node: nodeId, clientUrl, peerAddress: '' }],
    counters,
    timing: ALONE_TIMING,
    durable: clock === undefined,
    ...(clock !== undefined && { clock }),
    log,
  })
}

async function advance(
  { topics, stopping }: BrokerContext,
  clock: MovableClock | undefined,
  ms: number,
): Promise<void> {
  if (clock === undefined)
    throw new MillraceError(
      'UNSUPPORTED',
      'advanceTime() moves the clock of brokers in memory only: start one without dataDir',
    )
  await topics.advanceTime(clock, checkNumber('time', ms, 'ms'), stopping)
}

/** Timeout for creating the initial topics, which must first wait for a catalogue leader. */
const CREATE_MS = 10_000

/** Resolves when all topics, including existing ones, have leaders. */
async function createTopics(context: BrokerContext, wanted: NonNullable<StartBrokerOptions['topics']>): Promise<void> {
  const { stopping: signal, topics } = context
  const call = { forwarded: false, signal, deadline: performance.now() + CREATE_MS }
  for (const [name, config] of Object.entries(wanted)) {
    await retryOnLeaderChange(context, call, async () => {
      await awaitFeatureLevel(context, signal)
      const result = await topics.create({ name, config: topicConfigJson(config), ifNotExists: true })
      logNamedSettings(context, { topic: name }, result)
    })
  }
  await catchUp(context)
  for (const topic of context.topics.list()) await waitForLeaders(context, topic, LEADERS_WAIT_MS)
}
