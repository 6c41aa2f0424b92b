/**
 * A node's metric counters. They are plain numbers, which are cheap to increment on the hot path; /metrics reads them.
 */
import { LatencyHistogram } from './latency-histogram.ts'

export class BrokerCounters {
  recordsAppended = 0
  bytesAppended = 0
  /** Appended records by topic name. */
  readonly topicRecords: Map<string, number> = new Map()
  appendsRefused = 0
  recordsRead = 0
  bytesRead = 0
  forwards = 0
  forwardsFailed = 0
  refusedOrigins = 0
  readStreams = 0
  appendStreams = 0
  backupStreams = 0
  connections = 0
  kafkaConnections = 0
  readonly appendSeconds: LatencyHistogram = new LatencyHistogram(
    'millrace_append_seconds',
    'Time from accepting a batch on the leader to its commit.',
  )
  readonly droppedLogLines: () => number

  constructor(droppedLogLines: () => number = () => 0) {
    this.droppedLogLines = droppedLogLines
  }
}
