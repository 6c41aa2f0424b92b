import { TOPIC_FIELDS } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { addGauge } from '../../base/support/metric-values.ts'
import type { AddMetrics } from '../contract/broker-feature.ts'
import { localPartitions } from '../contract/replica-bytes.ts'

export const addErasureMetrics: AddMetrics = (registry, topics) => {
  const pending = (): readonly Partition[] =>
    localPartitions(topics).filter(({ erasures }) => erasures.pending !== undefined)
  const isOverdue = ({ topic, erasures }: Partition): boolean => {
    const { eraseWithinMs = TOPIC_FIELDS.eraseWithinMs.fallback } = topics.describe(topic).config
    return erasures.pending!.sinceMs + eraseWithinMs < topics.timeMs()
  }
  addGauge(
    registry,
    'millrace_purges_pending',
    'Replicas that may still have bytes of erased keys.',
    () => pending().length,
  )
  addGauge(
    registry,
    'millrace_purges_overdue',
    'Replicas with a pending erasure that is older than eraseWithinMs.',
    () => pending().filter(isOverdue).length,
  )
  return () => ''
}
