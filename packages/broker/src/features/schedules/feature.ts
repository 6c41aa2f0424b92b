/** Records that are appended at a later time, once or repeatedly. */

import { ConsoleService, LogService } from '@millrace/proto'
import { LIMITS } from '@millrace/record'
import { reconcileSchedules } from '@millrace/topics/offline'
import { onPartitionLeaders } from '../../core/calls/routing.ts'
import type { BrokerFeature } from '../contract/broker-feature.ts'
import { inAllReplicas } from '../contract/replica-bytes.ts'
import { findUnfinished } from './find-unfinished.ts'
import { addScheduleMetrics } from './schedule-metrics.ts'
import { cancelScheduled, cancelScheduledByPrefix, listNextScheduled, listScheduled } from './scheduled-records.ts'

declare module '../../core/cluster/broker-context.ts' {
  interface FeatureStates {
    readonly schedules: undefined
  }
}

export const SCHEDULES: BrokerFeature<'schedules'> = {
  createState: () => undefined,
  calls: [
    onPartitionLeaders(LogService.method.cancelScheduled, cancelScheduled),
    onPartitionLeaders(LogService.method.cancelScheduledByPrefix, cancelScheduledByPrefix),
    onPartitionLeaders(LogService.method.findUnfinished, findUnfinished),
    onPartitionLeaders(LogService.method.listScheduled, listScheduled),
    onPartitionLeaders(ConsoleService.method.listNextScheduled, listNextScheduled),
  ],
  requestLimits: {
    lists: {
      'FindUnfinishedRequest.offsets': LIMITS.recordsPerSetMax,
    },
    longTexts: { 'CancelScheduledRequest.id': 'record' },
  },
  metrics: addScheduleMetrics,
  memoryBytes: 'only in its replicas',
  logBytes: { scheduledRecords: inAllReplicas(({ schedules }) => schedules.logBytes) },
  restore: reconcileSchedules,
}
