/**
 * Metrics of scheduled records in the partitions that this node leads, and of partition state that was dropped because
 * a log entry contradicted it.
 */

import type { ScheduleProgress } from '@millrace/topics'
import { Counter } from '@prometheus-io/client'
import { addCounter, addGauge } from '../../base/support/metric-values.ts'
import type { AddMetrics } from '../contract/broker-feature.ts'

const sum = (progress: readonly ScheduleProgress[], read: (one: ScheduleProgress) => number): number =>
  progress.reduce((total, one) => total + read(one), 0)

const GAUGES: readonly (readonly [string, string, (progress: readonly ScheduleProgress[]) => number])[] = [
  [
    'millrace_scheduled_records',
    'Unreleased scheduled records in partitions that this node leads.',
    progress => sum(progress, ({ waiting }) => waiting),
  ],
  [
    'millrace_scheduled_bytes',
    'Log bytes of unreleased scheduled records.',
    progress => sum(progress, ({ bytes }) => bytes),
  ],
  [
    'millrace_scheduled_late_seconds',
    'How overdue the next scheduled record is.',
    progress => Math.max(0, ...progress.map(({ lateMs }) => lateMs)) / 1_000,
  ],
]

export const addScheduleMetrics: AddMetrics = (registry, { schedules, contradictions }) => {
  let progress: readonly ScheduleProgress[] = []
  for (const [name, help, read] of GAUGES) addGauge(registry, name, help, () => read(progress))
  const help = 'Scheduled records that this node has appended when they were due.'
  addCounter(registry, 'millrace_scheduled_released_total', help, () =>
    [...schedules.released.values()].reduce((total, records) => total + records, 0),
  )
  new Counter({
    name: 'millrace_contradictions_total',
    help: 'Entries that contradicted a part of the partition state, which was then discarded.',
    labelNames: ['part'],
    registers: [registry],
    collect() {
      this.reset()
      for (const [part, entries] of contradictions) this.inc({ part }, entries)
    },
  })
  return () => {
    // The gauges share one pass over the replicas.
    progress = schedules.progress()
    return ''
  }
}
