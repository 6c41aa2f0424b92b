/** Metrics of outboxes and flows, for the partitions that this node leads. */

import type { ResultProgress } from '@millrace/topics'
import { type LabelledMetric, renderLabelled } from '../../base/support/labelled-metrics.ts'
import { addCounter } from '../../base/support/metric-values.ts'
import type { AddMetrics } from '../contract/broker-feature.ts'

const METRICS: readonly LabelledMetric<ResultProgress>[] = [
  {
    name: 'millrace_outbox_records',
    type: 'gauge',
    help: 'Results that partitions of a topic have accepted, and that wait for their own partitions.',
    read: ({ records }) => records,
  },
  {
    name: 'millrace_outbox_oldest_seconds',
    type: 'gauge',
    help: 'How long the oldest of them has waited; 0: there is none.',
    read: ({ oldestMs }) => oldestMs / 1_000,
  },
  {
    name: 'millrace_flows_waiting',
    type: 'gauge',
    help: 'Flows of a topic whose last record waits for its jobs.',
    read: ({ flows }) => flows,
  },
]

export const addResultMetrics: AddMetrics = (registry, { results }) => {
  const help = 'Results that this node has dropped, since the topic that they were meant for was deleted.'
  addCounter(registry, 'millrace_outbox_dropped_records_total', help, () =>
    [...results.dropped.values()].reduce((total, records) => total + records, 0),
  )
  return () => renderLabelled(METRICS, results.progress(), ({ topic }) => ({ topic }))
}
