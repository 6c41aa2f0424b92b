/**
 * The metrics of /metrics. Their values are read from the node's counters, the replicas and the log store at each
 * request.
 */

import { monitorEventLoopDelay, performance } from 'node:perf_hooks'
import type { LogStore } from '@millrace/log-store'
import type { RaftNode } from '@millrace/raft-node'
import { wallMs } from '@millrace/record/real-timers'
import type { Topics } from '@millrace/topics'
import { Gauge, Registry } from '@prometheus-io/client'
import type { AccessControl } from '../../access/access-control.ts'
import type { ProvidersView } from '../../access/openid/account.ts'
import type { NodeTls } from '../../base/config/node-tls.ts'
import type { BrokerCounters } from '../../base/support/counters.ts'
import { addCounter, addGauge } from '../../base/support/metric-values.ts'
import { COMMIT, VERSION } from '../../base/support/version.ts'
import { type PartitionSources, type SeenReplica, seeReplicas } from '../../core/problems/seen-replicas.ts'
import { FEATURES } from '../../features/all-features.ts'
import { OLD_DISK_METRICS, OLD_LOOP_METRIC, OLD_MEMORY_METRIC, oldHelp } from './old-metrics.ts'
import { addPartitionMetrics } from './partition-metrics.ts'
import { addProviderMetrics } from './provider-metrics.ts'
import { addReplicaMetrics } from './replica-metrics.ts'
import { renderTopicMetrics } from './topic-metrics.ts'

/** The objects that metrics are read from. An in-memory node has no log store. */
export interface MetricSources extends Omit<PartitionSources, 'topics' | 'seen'> {
  readonly counters: BrokerCounters
  readonly topics: Topics
  /** Counts the replicas on this node that could not be opened. */
  readonly unopenedReplicas?: () => number
  readonly node: Pick<RaftNode, 'snapshots' | 'repairs' | 'elections'>
  readonly access?: Pick<AccessControl, 'refused' | 'held'> | undefined
  readonly logStore?: Pick<LogStore, 'stats' | 'acceptsAppends'>
  readonly providers?: Pick<ProvidersView, 'states'> | undefined
  readonly tls?: Pick<NodeTls, 'files'> | undefined
}

type Snapshots = ReturnType<RaftNode['snapshots']>

export interface Metrics {
  /** Renders all metrics in Prometheus' text format. */
  render(): Promise<string>
  readonly contentType: string
  close(): void
}

const COUNTERS: readonly (readonly [string, string, (counters: BrokerCounters) => number])[] = [
  ['millrace_appended_records_total', 'Records appended by this node as leader.', c => c.recordsAppended],
  ['millrace_appended_bytes_total', 'Bytes of record sets appended by this node as leader.', c => c.bytesAppended],
  ['millrace_refused_appends_total', 'Batches that this node refused or lost.', c => c.appendsRefused],
  ['millrace_read_records_total', 'Records sent to readers.', c => c.recordsRead],
  ['millrace_read_bytes_total', 'Bytes of frames sent to readers.', c => c.bytesRead],
  ['millrace_forwards_total', 'Calls forwarded to leaders.', c => c.forwards],
  ['millrace_failed_forwards_total', 'Forwarded calls that failed.', c => c.forwardsFailed],
  ['millrace_refused_origins_total', 'Requests refused for their Host or Origin.', c => c.refusedOrigins],
  ['millrace_dropped_log_lines_total', 'Log lines that stdout did not accept.', c => c.droppedLogLines()],
]

const SNAPSHOT_COUNTERS: readonly (readonly [string, string, (snapshots: Snapshots) => number])[] = [
  ['millrace_snapshots_taken_total', 'Snapshots that replicas on this node took.', s => s.taken],
  ['millrace_snapshots_sent_total', 'Snapshots that reached another node from here.', s => s.sent],
  ['millrace_snapshots_installed_total', 'Snapshots of other nodes installed here.', s => s.installed],
  ['millrace_snapshot_sent_bytes_total', 'Bytes of snapshots sent, those sent twice included.', s => s.bytesSent],
  ['millrace_snapshot_received_bytes_total', 'Bytes of snapshots received and stored.', s => s.bytesReceived],
]

type Retained = ReturnType<Topics['retention']>

const RETENTION_COUNTERS: readonly (readonly [string, string, (retained: Retained) => number])[] = [
  ['millrace_log_trims_total', 'Log trims on this node.', r => r.trims],
  ['millrace_trimmed_records_total', 'Records removed by log trims.', r => r.recordsTrimmed],
]

type Repairs = ReturnType<RaftNode['repairs']>

const SNAPSHOT_GAUGES: readonly (readonly [string, string, (snapshots: Snapshots) => number])[] = [
  ['millrace_snapshots_sending', 'Outgoing snapshot transfers in progress.', s => s.sending],
  ['millrace_snapshots_waiting', 'Queued snapshot transfers.', s => s.waiting],
  [
    'millrace_snapshot_remaining_bytes',
    'Bytes that running snapshot transfers still have to send.',
    s => s.transfers.reduce((bytes, transfer) => bytes + transfer.bytesTotal - transfer.bytes, 0),
  ],
]

const REPAIR_COUNTERS: readonly (readonly [string, string, (repairs: Repairs) => number])[] = [
  ['millrace_repaired_entries_total', 'Log entries fetched from other nodes to repair damage.', r => r.framesRepaired],
  ['millrace_repaired_bytes_total', 'Bytes of log entries fetched to repair damage.', r => r.bytesRepaired],
  ['millrace_repair_entries_served_total', 'Log entries given to other nodes for repairs.', r => r.framesServed],
  ['millrace_states_fetched_total', 'Lost states that were replaced by those of other nodes.', r => r.statesFetched],
  [
    'millrace_state_fetched_bytes_total',
    'Bytes fetched to replace lost states, including failed attempts.',
    r => r.stateBytesFetched,
  ],
  ['millrace_states_served_total', 'States given to other nodes that had lost theirs.', r => r.statesServed],
]

const GAUGES: readonly (readonly [string, string, (sources: MetricSources) => number])[] = [
  ['millrace_repairs_running', 'Replicas with a running or queued log repair.', s => s.node.repairs().running],
  [
    'millrace_clock_in_doubt',
    '1 while the clocks of other nodes contradict that of this node.',
    s => Number(s.topics.retention().isClockInDoubt),
  ],
  ['millrace_held_bytes', 'Memory held by calls on this node.', s => s.access?.held.bytes ?? 0],
  ['millrace_state_memory_limit_bytes', 'The value of `limits.stateBytesMax`.', s => s.topics.memory.bytesMax],
  ['millrace_read_streams', 'Open reads.', s => s.counters.readStreams],
  ['millrace_append_streams', 'Open append streams.', s => s.counters.appendStreams],
  ['millrace_connections', 'Open connections to the client port.', s => s.counters.connections],
  ['millrace_kafka_connections', 'Open connections to the port for Kafka clients.', s => s.counters.kafkaConnections],
]

const NODE_COUNTERS: readonly (readonly [string, string, (sources: MetricSources) => number])[] = [
  [
    'millrace_unauthenticated_calls_total',
    'Calls refused as unauthenticated.',
    s => s.access?.refused.UNAUTHENTICATED ?? 0,
  ],
  [
    'millrace_forbidden_calls_total',
    'Calls refused for a missing permission.',
    s => s.access?.refused.PERMISSION_DENIED ?? 0,
  ],
  [
    'millrace_held_back_calls_total',
    'Times that a call waited or was refused for `limits.heldBytesMax`.',
    s => s.access?.held.limited ?? 0,
  ],
  [
    'millrace_elections_started_total',
    'Elections in which this node was a candidate.',
    s => s.node.elections().started,
  ],
  ['millrace_elections_won_total', 'Elections that this node has won.', s => s.node.elections().won],
]

type DiskMetric = readonly [string, string, (store: NonNullable<MetricSources['logStore']>) => number]

/** Metrics of the background check of stored data. All are 0 if the check is disabled. */
const STORED_DATA: readonly DiskMetric[] = [
  [
    'millrace_stored_data_checked_bytes',
    'Bytes of logs read in the present check of stored data.',
    store => store.stats().storedData?.bytesChecked ?? 0,
  ],
  [
    'millrace_stored_data_bytes',
    'Log bytes that the current background check covers.',
    store => store.stats().storedData?.bytesTotal ?? 0,
  ],
  [
    'millrace_stored_data_last_check_seconds',
    'When the last whole check ended, in seconds since 1970; 0: none since the start.',
    store => (store.stats().storedData?.lastRoundEndedMs ?? 0) / 1_000,
  ],
  [
    'millrace_stored_data_damaged_places',
    'Damaged ranges that background checks found since the start.',
    store => store.stats().storedData?.damaged ?? 0,
  ],
]

const DISK_COUNTERS: readonly DiskMetric[] = [
  [
    'millrace_fsyncs_total',
    'Durable writes (writes through, and fdatasyncs) completed since the start.',
    store => store.stats().fsyncs,
  ],
  [
    'millrace_fsync_seconds_total',
    'Time spent in durable writes since the start.',
    store => store.stats().fsyncMsTotal / 1_000,
  ],
  ['millrace_log_written_bytes_total', 'Bytes written to logs since the start.', store => store.stats().bytesWritten],
]

const DISK_GAUGES: readonly DiskMetric[] = [
  ['millrace_disk_stuck_seconds', 'Age of the oldest unfinished disk write.', store => store.stats().stuckMs / 1_000],
  ['millrace_disk_free_bytes', 'Free space of the data folder.', store => store.stats().diskFreeBytes],
  ['millrace_disk_size_bytes', 'Size of the data disk.', store => store.stats().diskSizeBytes ?? 0],
  ['millrace_accepts_appends', '0 while the disk reserve is reached.', store => Number(store.acceptsAppends)],
  [
    'millrace_journal_open',
    '1 while small appends share synced writes.',
    store => Number(store.stats().isJournalOpen === true),
  ],
  ...STORED_DATA,
]

/**
 * Registers all metrics in a new registry, so that a process may run several brokers.
 *
 * @param oldNames whether to include names of the first release that were replaced
 */
export function createMetrics(sources: MetricSources, oldNames: boolean): Metrics {
  const registry = new Registry()
  for (const [name, help, read] of COUNTERS) addCounter(registry, name, help, () => read(sources.counters))
  for (const [name, help, read] of GAUGES) addGauge(registry, name, help, () => read(sources))
  for (const [name, help, read] of NODE_COUNTERS) addCounter(registry, name, help, () => read(sources))
  const { logStore, node, topics, tls } = sources
  for (const [name, help, read] of RETENTION_COUNTERS) addCounter(registry, name, help, () => read(topics.retention()))
  for (const [name, help, read] of SNAPSHOT_COUNTERS) addCounter(registry, name, help, () => read(node.snapshots()))
  for (const [name, help, read] of REPAIR_COUNTERS) addCounter(registry, name, help, () => read(node.repairs()))
  for (const [name, help, read] of SNAPSHOT_GAUGES) addGauge(registry, name, help, () => read(node.snapshots()))
  let replicas: readonly SeenReplica[] = []
  const seen = (): readonly SeenReplica[] => replicas
  addReplicaMetrics(registry, seen, () => sources.unopenedReplicas?.() ?? 0)
  addPartitionMetrics(registry, { ...sources, seen })
  const features = FEATURES.flatMap(({ metrics }) => (metrics === 'no metrics' ? [] : [metrics(registry, topics)]))
  const lastBackup = 'When the last whole backup was cut, in seconds since 1970; 0 if none is known.'
  addGauge(registry, 'millrace_backup_last_timestamp_seconds', lastBackup, () => (topics.backupMs ?? 0) / 1_000)
  addStateMemory(registry, topics)
  addProcessMetrics(registry)
  if (sources.providers !== undefined) addProviderMetrics(registry, sources.providers)
  if (tls !== undefined) {
    const help = 'When the certificate of this node expires, in seconds since 1970.'
    addGauge(
      registry,
      'millrace_certificate_expiry_seconds',
      help,
      () => tls.files.certificate.validToDate.getTime() / 1_000,
    )
  }
  if (logStore !== undefined) {
    for (const [name, help, read] of DISK_COUNTERS) addCounter(registry, name, help, () => read(logStore))
    for (const [name, help, read] of DISK_GAUGES) addGauge(registry, name, help, () => read(logStore))
    for (const old of oldNames ? OLD_DISK_METRICS : [])
      addGauge(registry, old.name, oldHelp(old), () => old.read(logStore.stats()))
  }
  const { newName, help } = OLD_MEMORY_METRIC
  addGauge(registry, newName, help, () => process.memoryUsage.rss())
  if (oldNames) addGauge(registry, OLD_MEMORY_METRIC.name, oldHelp(OLD_MEMORY_METRIC), () => process.memoryUsage.rss())
  const loop = addLoopGauges(registry, oldNames)
  return {
    contentType: registry.contentType,
    async render() {
      const ofFeatures = await Promise.all(features.map(async render => render()))
      replicas = seeReplicas(topics)
      const page = (await registry.metrics()) + sources.counters.appendSeconds.render()
      return page + renderTopicMetrics(sources.counters, topics, replicas) + ofFeatures.join('')
    },
    close: () => {
      loop.disable()
      registry.clear()
    },
  }
}

function addStateMemory(registry: Registry, { memory }: Topics): void {
  new Gauge({
    name: 'millrace_state_memory_bytes',
    help: 'Memory that counts towards `limits.stateBytesMax`, by `kind`.',
    labelNames: ['kind'],
    registers: [registry],
    collect() {
      for (const [kind, bytes] of memory.measure()) this.set({ kind }, bytes)
    },
  })
}

function addProcessMetrics(registry: Registry): void {
  const info = { name: 'millrace_build_info', help: 'Always 1; the labels say which version and commit run.' }
  const build = { version: VERSION, commit: COMMIT || 'unknown' }
  new Gauge({ ...info, labelNames: ['version', 'commit'], registers: [registry] }).set(build, 1)
  const startedSeconds = Math.round(wallMs() / 1_000 - process.uptime())
  addGauge(
    registry,
    'process_start_time_seconds',
    'When the process was started, in seconds since 1970.',
    () => startedSeconds,
  )
}

function addLoopGauges(registry: Registry, oldNames: boolean): { disable(): void } {
  // The event loop delay's sampling resolution is in milliseconds. Each sample wakes the process, so a finer one would
  // cost an idle node CPU time.
  const delay = monitorEventLoopDelay({ resolution: 50 })
  delay.enable()
  const { name, newName, help } = OLD_LOOP_METRIC
  addGauge(registry, newName, help, busyShare())
  if (oldNames) addGauge(registry, name, oldHelp(OLD_LOOP_METRIC), busyShare())
  addGauge(
    registry,
    'millrace_loop_delay_seconds',
    '99th percentile of the event loop delay since the last scrape.',
    () => {
      const seconds = delay.percentile(99) / 1e9
      delay.reset()
      return Number.isFinite(seconds) ? seconds : 0
    },
  )
  return { disable: () => delay.disable() }
}

/** Returns a function that measures event loop utilisation since its previous call. */
function busyShare(): () => number {
  let previous = performance.eventLoopUtilization()
  return () => {
    const now = performance.eventLoopUtilization()
    const { utilization } = performance.eventLoopUtilization(now, previous)
    previous = now
    return Number.isFinite(utilization) ? utilization : 0
  }
}
