/** Metrics of each topic. */
import type { Topics } from '@millrace/topics'
import type { BrokerCounters } from '../../base/support/counters.ts'
import { type LabelledMetric, renderLabelled } from '../../base/support/labelled-metrics.ts'
import type { SeenReplica } from '../../core/problems/seen-replicas.ts'

interface TopicTotals {
  readonly topic: string
  readonly records: number
  readonly bytes: number
}

const METRICS: readonly LabelledMetric<TopicTotals>[] = [
  {
    name: 'millrace_topic_appended_records_total',
    type: 'counter',
    help: 'Records appended to a topic by this node as leader.',
    read: ({ records }) => records,
  },
  {
    name: 'millrace_topic_bytes',
    type: 'gauge',
    help: 'Bytes of the logs of a topic on this node.',
    read: ({ bytes }) => bytes,
  },
]

export function renderTopicMetrics(
  { topicRecords }: Pick<BrokerCounters, 'topicRecords'>,
  topics: Pick<Topics, 'list' | 'schedules'>,
  replicas: readonly SeenReplica[],
): string {
  const { released } = topics.schedules
  const bytes = new Map<string, number>()
  for (const replica of replicas) bytes.set(replica.topic, (bytes.get(replica.topic) ?? 0) + replica.bytes)
  const rows = topics.list().map(({ name: topic }) => ({
    topic,
    records: (topicRecords.get(topic) ?? 0) + (released.get(topic) ?? 0),
    bytes: bytes.get(topic) ?? 0,
  }))
  return renderLabelled(METRICS, rows, ({ topic }) => ({ topic }))
}
