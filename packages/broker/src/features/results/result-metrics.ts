/** Metrics of outboxes and flows, for the partitions that this node leads. */

import type { ResultProgress } from '@millrace/topics'
import { type LabelledMetric, renderLabelled } from '../../base/support/labelled-metrics.ts'
import { addCounter } from '../../base/support/metric-values.ts'
import type { AddMetrics } from '../contract/broker-feature.ts'

const METRICS: readonly LabelledMetric<ResultProgress>[] = [
  {
    name: 'millrace_outbox_records',
    type: 'gauge',
    help: 'Results that partitions of a topic have committed and not yet delivered.',
    read: ({ records }) => records,
  },
  {
    name: 'millrace_outbox_oldest_seconds',
    type: 'gauge',
    help: 'Age of the oldest undelivered result; 0 if none.',
    read: ({ oldestMs }) => oldestMs / 1_000,
  },
  {
    name: 'millrace_flows_waiting',
    type: 'gauge',
    help: 'Flows of a topic whose last record waits for its jobs.',
    read: ({ flows }) => flows,
  },
]

/** Minimum stall for which a flow is exported, so that the ids of healthy flows do not become metric labels. */
const STALLED_MIN_MS = 60_000

const STALLED: LabelledMetric<ResultProgress> = {
  name: 'millrace_flow_stalled_seconds',
  type: 'gauge',
  help: 'The longest time without progress among the waiting flows of a topic, from a minute on.',
  read: ({ stalled }) => (stalled !== undefined && stalled.ms > STALLED_MIN_MS ? stalled.ms / 1_000 : undefined),
}

export const addResultMetrics: AddMetrics = (registry, { results }) => {
  const help = 'Results that this node has dropped, since their target topic was deleted.'
  addCounter(registry, 'millrace_outbox_dropped_records_total', help, () =>
    [...results.dropped.values()].reduce((total, records) => total + records, 0),
  )
  return () => {
    const rows = results.progress()
    return (
      renderLabelled(METRICS, rows, ({ topic }) => ({ topic })) +
      renderLabelled([STALLED], rows, ({ topic, stalled }) => ({ topic, flow: stalled?.id ?? '' }))
    )
  }
}
