/** Metrics of consumer groups, for the partitions that this node leads. */

import { wallMs } from '@millrace/record/real-timers'
import { type LabelledMetric, renderLabelled } from '../../base/support/labelled-metrics.ts'
import type { AddMetrics } from '../contract/broker-feature.ts'
import { type GroupTotals, GroupTotalsReader } from './group-totals.ts'

const METRICS: readonly LabelledMetric<GroupTotals>[] = [
  {
    name: 'millrace_group_unsettled_records',
    type: 'gauge',
    help: 'Lag: records that a consumer group has not finished, in partitions that this node leads.',
    read: ({ unsettled }) => unsettled,
  },
  {
    name: 'millrace_group_parked_records',
    type: 'gauge',
    help: 'Records that are parked after failures.',
    read: ({ parked }) => parked,
  },
  {
    name: 'millrace_group_parked_keys',
    type: 'gauge',
    help: 'Keys that wait until their parked records are retried or dropped.',
    read: ({ parkedKeys }) => parkedKeys,
  },
  {
    name: 'millrace_group_parking_critical_partitions',
    type: 'gauge',
    help: 'Partitions with such keys in which the group has the order partition, or blocked keys have used half of their memory.',
    read: ({ parkingCritical }) => parkingCritical,
  },
  {
    name: 'millrace_group_waiting_letters',
    type: 'gauge',
    help: 'Dead letters that have not reached their topic.',
    read: ({ lettersWaiting }) => lettersWaiting,
  },
  {
    name: 'millrace_group_oldest_seconds',
    type: 'gauge',
    help: 'Age of the oldest unfinished record that is not parked; 0 if none.',
    read: ({ oldestMs }) => Math.max(0, wallMs() - oldestMs) / 1_000,
  },
  {
    name: 'millrace_group_ready_records',
    type: 'gauge',
    help: 'Records that workers could get now, unless the group is paused: not handed out, parked, or waiting for a later time or the limit of their key.',
    read: ({ unsettled, handedOut, delayed, parked }) => Math.max(0, unsettled - handedOut - delayed - parked),
  },
  {
    name: 'millrace_group_unbegun_records',
    type: 'gauge',
    help: 'Records in partitions where the group has no position yet. A Kafka consumer that began at the end has skipped them.',
    read: ({ unbegun }) => unbegun,
  },
  {
    name: 'millrace_group_handed_out_records',
    type: 'gauge',
    help: 'Records leased to workers.',
    read: ({ handedOut }) => handedOut,
  },
  {
    name: 'millrace_group_held_seconds',
    type: 'gauge',
    help: 'Age of the oldest hand-out still held; 0 if none.',
    read: ({ heldSinceMs }) => Math.max(0, wallMs() - heldSinceMs) / 1_000,
  },
  {
    name: 'millrace_group_failed_attempts_total',
    type: 'counter',
    help: 'Attempts of a consumer group that failed in partitions that this node led.',
    read: ({ failedHere }) => failedHere,
  },
  {
    name: 'millrace_group_paused',
    type: 'gauge',
    help: '1 while a consumer group is paused.',
    read: ({ isPaused }) => Number(isPaused),
  },
  {
    name: 'millrace_group_done_records_total',
    type: 'counter',
    help: 'Records that a consumer group completed in partitions that this node led.',
    read: ({ doneHere }) => doneHere,
  },
  {
    name: 'millrace_group_removed_records',
    type: 'gauge',
    help: 'Records that retention removed before the group completed them.',
    read: ({ removed }) => removed,
  },
  {
    name: 'millrace_group_held_back_partitions',
    type: 'gauge',
    help: 'Partitions in which the group hands out no new records, because too many have failed, are being handled, or wait for blocked keys.',
    read: ({ heldBack }) => heldBack,
  },
  {
    name: 'millrace_group_members',
    type: 'gauge',
    help: 'Workers of a consumer group that are connected to this node, and Kafka consumers whose group it coordinates.',
    read: ({ members }) => members.size,
  },
]

export const addGroupMetrics: AddMetrics = (_registry, topics) => {
  const totals = new GroupTotalsReader(topics)
  return async () =>
    renderLabelled(METRICS, [...(await totals.read()).values()], ({ topic, group }) => ({ topic, group }))
}
