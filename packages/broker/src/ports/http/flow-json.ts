/** Flows as the HTTP routes show them, with the names that the SDK has. */
import { type Flow, type FlowProgress, FlowState, type JobCounts } from '@millrace/proto'
import { plainFields } from '@millrace/record'

export const FLOW_STATES: Readonly<Record<'unscheduled' | 'waiting' | 'finished' | 'cancelled', FlowState>> = {
  unscheduled: FlowState.UNSPECIFIED,
  waiting: FlowState.WAITING,
  finished: FlowState.FINISHED,
  cancelled: FlowState.CANCELLED,
}

export function flowJson({ topic, id, state, after, startTime, endTime }: Flow): object {
  return {
    topic,
    id,
    state: Object.entries(FLOW_STATES).find(([, known]) => known === state)?.[0],
    after: after.map(progressJson),
    ...(startTime !== 0n && { startTime: Number(startTime) }),
    ...(endTime !== 0n && { endTime: Number(endTime) }),
  }
}

function progressJson({ condition, counts, open }: FlowProgress): object {
  const { topic = '', group = '', done = 0n } = condition ?? {}
  return {
    ...(topic !== '' && { topic }),
    group,
    needed: Number(done),
    ...countsJson(counts),
    open: open.map(jobs => ({ topic: jobs.topic, partition: jobs.partition, ...countsJson(jobs.counts) })),
  }
}

function countsJson(counts: JobCounts | undefined): object {
  const { appended = 0n, done = 0n, dropped = 0n, cancelled = 0n, removed = 0n, parked = 0n } = counts ?? {}
  return plainFields({
    appended,
    ended: done + dropped + cancelled + removed,
    done,
    dropped,
    cancelled,
    removed,
    parked,
  })
}
