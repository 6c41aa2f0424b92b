import { TOPIC_FIELDS } from '@millrace/record'
import type { Partition, Topics } from '@millrace/topics'
import { type LabelledMetric, renderLabelled } from '../../base/support/labelled-metrics.ts'
import { addGauge } from '../../base/support/metric-values.ts'
import type { AddMetrics } from '../contract/broker-feature.ts'
import { localPartitions } from '../contract/replica-bytes.ts'

/** The oldest erasure whose tombstone waits for a consumer group. */
interface Unread {
  readonly topic: string
  readonly group: string
  readonly ageMs: number
  readonly leftMs: number
}

const UNREAD_METRICS: readonly LabelledMetric<Unread>[] = [
  {
    name: 'millrace_unread_erasure_age_seconds',
    type: 'gauge',
    help: 'Age of the oldest erasure whose tombstone waits for a consumer group, in partitions that this node leads.',
    read: ({ ageMs }) => ageMs / 1_000,
  },
  {
    name: 'millrace_unread_erasure_left_seconds',
    type: 'gauge',
    help: 'Time until that tombstone stops waiting. Absent if it waits indefinitely.',
    read: ({ leftMs }) => (Number.isFinite(leftMs) ? leftMs / 1_000 : undefined),
  },
]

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
  return () => renderLabelled(UNREAD_METRICS, unreadErasures(topics), ({ topic, group }) => ({ topic, group }))
}

function unreadErasures(topics: Topics): readonly Unread[] {
  const oldest = new Map<string, Unread>()
  for (const { topic, erasures } of localPartitions(topics).filter(({ core: { leading } }) => leading)) {
    const nowMs = topics.timeMs()
    for (const { group, erasedAtMs, untilMs } of erasures.unread(nowMs)) {
      const [name, ageMs] = [`${topic}/${group}`, Math.max(0, nowMs - erasedAtMs)]
      if (ageMs > (oldest.get(name)?.ageMs ?? -1)) oldest.set(name, { topic, group, ageMs, leftMs: untilMs - nowMs })
    }
  }
  return [...oldest.values()]
}
