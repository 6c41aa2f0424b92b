/** Metrics of compaction, for all replicas on this node. */

import type { CompactionStatus } from '@millrace/topics'
import { addCounter, addGauge } from '../../base/support/metric-values.ts'
import type { AddMetrics } from '../contract/broker-feature.ts'

const GAUGES: readonly (readonly [name: string, help: string, read: (status: CompactionStatus) => number])[] = [
  ['millrace_kept_bytes', 'Size of the kept files of compacted partitions on this node.', ({ bytes }) => bytes],
  [
    'millrace_folds_pending',
    'Replicas that have not finished their newest fold.',
    ({ isFolding }) => Number(isFolding),
  ],
  [
    'millrace_compaction_failing',
    'Replicas whose last fold, transfer or repair of kept files has failed.',
    ({ problem }) => Number(problem !== undefined),
  ],
]

export const addCompactionMetrics: AddMetrics = (registry, { compaction }) => {
  const { counters } = compaction
  for (const [name, help, read] of GAUGES)
    addGauge(registry, name, help, () => compaction.statuses().reduce((sum, status) => sum + read(status), 0))
  addCounter(registry, 'millrace_folds_total', 'Folds that this node has finished.', () => counters.folds)
  const help = 'Bytes that folds and transfers have written to kept files.'
  addCounter(registry, 'millrace_kept_written_bytes_total', help, () => counters.bytesWritten)
  return () => ''
}
