/** The states of a consumer group's open records, by the names that the SDK and HTTP use. */
import { OpenRecordState } from './gen/millrace/v1alpha1/groups_pb.ts'

export const OPEN_RECORD_STATES: Readonly<Record<'handedOut' | 'waiting' | 'parked', OpenRecordState>> = {
  handedOut: OpenRecordState.HANDED_OUT,
  waiting: OpenRecordState.WAITING,
  parked: OpenRecordState.PARKED,
}
