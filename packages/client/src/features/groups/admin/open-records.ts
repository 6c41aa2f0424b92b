/** Records of a consumer group that were handed out and are not done. */
import {
  OPEN_RECORD_STATES,
  OpenRecordState,
  type FailedRecord as WireFailure,
  type GroupMember as WireMember,
  type OpenRecord as WireRecord,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { CallOptions } from '../../../cluster/topic-admin.ts'

/** Who takes part in a group. Times are milliseconds since 1970. */
export interface GroupMember {
  readonly member: number
  readonly handedOut: number
  readonly connected: boolean
  /** As it calls itself; by default host name and process id. Empty, as the next two, where the leader does not know it. */
  readonly name: string
  readonly address: string
  readonly identity: string
  readonly joinedTime: number | undefined
  /** When it got the record that it has had for longest. */
  readonly heldSince: number | undefined
  /** Its handlers that run on after their time limit, for records of any partition: those have failed. */
  readonly overdueHandlers: number
  /** Records that it has done, as far as the leader knows. */
  readonly done: number
}

/** A record that a handler failed at. */
export interface FailedRecord {
  readonly offset: number
  readonly attempts: number
  /** Times that its member was lost. */
  readonly deaths: number
  /** Next attempt, milliseconds since 1970; undefined: it is parked. */
  readonly dueTime: number | undefined
  readonly error: string
}

/** What a handler has said last with `delivery.report()`. */
export interface RecordReport {
  /** From 0 to 100; undefined: it has not said that. */
  readonly percent: number | undefined
  /** Empty also for callers that may neither read the topic nor consume it as this group. */
  readonly note: string
  /** When it arrived, milliseconds since 1970. */
  readonly time: number
}

export interface OpenRecord extends FailedRecord {
  readonly partition: number
  /** A member has it; it failed and comes again; or somebody has to retry or drop it. */
  readonly state: 'handedOut' | 'waiting' | 'parked'
  /** When it was handed out, failed or was parked, milliseconds since 1970; undefined where that was not kept. */
  readonly since: number | undefined
  /** The member that holds the record. Undefined with `handedOut`: the record was acknowledged, and its results have not arrived. */
  readonly member: GroupMember | undefined
  /** Of the handler that has it now. */
  readonly report?: RecordReport
}

export interface OpenRecordsOptions extends CallOptions {
  /** Default: all. */
  readonly state?: OpenRecord['state'] | undefined
  /** Only what failed for this reason; of its numbers only codes count, as in `HTTP 404`. */
  readonly reason?: string | undefined
  /** Only what this member has. */
  readonly member?: number | undefined
}

export interface OpenRecordsPage {
  /** By partition and offset. */
  readonly records: readonly OpenRecord[]
  /** Why records failed, the most frequent reason first; with the first page only. Numbers other than codes are replaced by `#`. */
  readonly reasons: readonly {
    readonly reason: string
    readonly records: number
    readonly lastTime: number | undefined
  }[]
  /** More records follow: `after` of the next page. */
  readonly next: Pick<OpenRecord, 'partition' | 'offset'> | undefined
  /** Nodes that lead partitions and did not answer: their records are missing here. */
  readonly nodesMissing: readonly number[]
}

/** @throws INVALID_ARGUMENT */
export function wireState(state: OpenRecord['state'] | undefined): OpenRecordState {
  if (state === undefined) return OpenRecordState.UNSPECIFIED
  if (Object.hasOwn(OPEN_RECORD_STATES, state)) return OPEN_RECORD_STATES[state]
  const known = Object.keys(OPEN_RECORD_STATES).join(', ')
  throw new MillraceError('INVALID_ARGUMENT', `state: ${JSON.stringify(state)} is none of ${known}`)
}

export function openRecord({ partition, record, state, since, member, report }: WireRecord): OpenRecord {
  const [name] = Object.entries(OPEN_RECORD_STATES).find(([, value]) => value === state) ?? ['parked']
  return {
    partition,
    ...failedRecord(record!),
    state: name as OpenRecord['state'],
    since: numberOf(since),
    member: member && groupMember(member),
    ...(report && { report: { percent: report.percent, note: report.note, time: Number(report.time) } }),
  }
}

export function failedRecord({ offset, attempts, deaths, dueTime, error }: WireFailure): FailedRecord {
  return { offset: Number(offset), attempts, deaths, dueTime: numberOf(dueTime), error }
}

export function groupMember({ member, info, joinedTime, heldSince, ...wire }: WireMember): GroupMember {
  const { handedOut, connected, overdueHandlers, done } = wire
  const { name = '', address = '', identity = '' } = info ?? {}
  const times = { joinedTime: numberOf(joinedTime), heldSince: numberOf(heldSince) }
  return {
    member: Number(member),
    handedOut,
    connected,
    name,
    address,
    identity,
    ...times,
    overdueHandlers,
    done: Number(done),
  }
}

export function numberOf(value: bigint | undefined): number | undefined {
  return value === undefined ? undefined : Number(value)
}
