/** The states of a consumer group's open records and the outcomes of the others, by the names that the SDK and HTTP use. */
import { OpenRecordState, RecordOutcome } from './gen/millrace/v1alpha1/groups_pb.ts'

export const OPEN_RECORD_STATES: Readonly<Record<'handedOut' | 'waiting' | 'parked', OpenRecordState>> = {
  handedOut: OpenRecordState.HANDED_OUT,
  waiting: OpenRecordState.WAITING,
  parked: OpenRecordState.PARKED,
}

/** How a record has ended. A seek that passes a record cancels it; `removed` is by retention, before the record was done. */
export type OutcomeName = 'done' | 'cancelled' | 'dropped' | 'removed'

export const RECORD_OUTCOMES: Readonly<Record<OutcomeName, RecordOutcome>> = {
  done: RecordOutcome.DONE,
  cancelled: RecordOutcome.CANCELLED,
  dropped: RecordOutcome.DROPPED,
  removed: RecordOutcome.REMOVED,
}

/** @returns undefined for an outcome that is not known */
export function outcomeName(outcome: RecordOutcome): OutcomeName | undefined {
  return (Object.keys(RECORD_OUTCOMES) as OutcomeName[]).find(name => RECORD_OUTCOMES[name] === outcome)
}
