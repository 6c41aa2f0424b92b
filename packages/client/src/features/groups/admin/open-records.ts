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

/** A member of a consumer group. Times are milliseconds since 1970. */
export interface GroupMember {
  /** The worker's id, which is the same in all partitions. */
  readonly member: number
  /** Number of records that the worker holds in this partition. */
  readonly handedOut: number
  /** Whether the worker is connected. A disconnected one is listed while it still holds records. */
  readonly connected: boolean
  /**
   * The member's own name, by default its host name and process id. Like `address` and `identity`, empty if the leader
   * does not know it.
   */
  readonly name: string
  /** The network address from which the worker has connected. */
  readonly address: string
  /** The identity with which the worker has authenticated. */
  readonly identity: string
  /** When the worker joined this partition, in milliseconds since 1970. Undefined if the leader does not know. */
  readonly joinedTime: number | undefined
  /** When the member received the record that it has held longest. */
  readonly heldSince: number | undefined
  /**
   * Number of the member's handlers, across all partitions, still running past their timeout. Their records have
   * failed.
   */
  readonly overdueHandlers: number
  /** Number of records that the member has finished, as far as the leader knows. */
  readonly done: number
}

/** A record whose handler has failed. */
export interface FailedRecord {
  /** The record's offset in its partition. */
  readonly offset: number
  /** Number of failed attempts. Lost workers count in `deaths` instead. */
  readonly attempts: number
  /** How many times a member was lost while handling this record. */
  readonly deaths: number
  /** Time of the next attempt, in milliseconds since 1970. Undefined if the record is parked. */
  readonly dueTime: number | undefined
  /**
   * The last failure's reason, of at most 200 characters. Empty if there is none, and for callers that may neither read the
   * topic nor consume it as this group.
   */
  readonly error: string
}

/** A handler's latest progress report from `delivery.report()`. */
export interface RecordReport {
  /** Progress from 0 to 100, or undefined if the handler reported none. */
  readonly percent: number | undefined
  /**
   * The text of the handler's progress report. Empty for callers that may neither read the topic nor consume it as this
   * group.
   */
  readonly note: string
  /** When the handler's progress report arrived, in milliseconds since 1970. */
  readonly time: number
}

/**
 * A key in a list. It is absent if the record has none or is erased, above 1,024 bytes, below feature level 22, and for
 * callers that may neither read the topic nor consume it as this group. A node also leaves out the keys of records that
 * it cannot read within about half a second, so that the list is not late. A shorter page then has more of them.
 */
export interface ListedKey {
  /** The key, if it is UTF-8 text. */
  readonly key?: string
  /** The key's bytes. This property is not enumerable, so JSON leaves it out. */
  readonly keyBytes?: Uint8Array
}

/** A record that a consumer group has handed out at least once and has not finished. */
export interface OpenRecord extends FailedRecord, ListedKey {
  /** The partition that stores the record. */
  readonly partition: number
  /** `handedOut`: held by a member. `waiting`: awaits redelivery. `parked`: stays until it is retried or dropped. */
  readonly state: 'handedOut' | 'waiting' | 'parked'
  /** When the record entered its current state, in milliseconds since 1970. Undefined if that was not recorded. */
  readonly since: number | undefined
  /**
   * The member that holds the record. Undefined in state `handedOut` if the record was acknowledged and its results are
   * still in transit.
   */
  readonly member: GroupMember | undefined
  /** The latest progress report of the record's current handler. */
  readonly report?: RecordReport
}

/** Filters of `groups.openRecords()` and `groups.allOpenRecords()`. */
export interface OpenRecordsOptions extends CallOptions {
  /** Lists only records in this state. Default: all states. */
  readonly state?: OpenRecord['state'] | undefined
  /**
   * Lists only records that failed with this reason. Numbers in it are ignored, except status codes as in `HTTP 404`.
   * Needs the permission `read` or `consume`.
   */
  readonly reason?: string | undefined
  /** Lists only records held by this member. */
  readonly member?: number | undefined
  /** Lists only records with this key: its text, or a record's `keyBytes`. Needs the permission `read`, and feature level 22. */
  readonly key?: string | Uint8Array
}

/** One page of `groups.openRecords()`. */
export interface OpenRecordsPage {
  /** The records, sorted by partition and offset. */
  readonly records: readonly OpenRecord[]
  /**
   * Failure reasons, most frequent first, on the first page only. Numbers other than status codes are replaced by `#`.
   * Empty for callers that may neither read the topic nor consume it as this group.
   */
  readonly reasons: readonly {
    readonly reason: string
    readonly records: number
    readonly lastTime: number | undefined
  }[]
  /** Pass this as `after` to get the next page. Undefined on the last page. */
  readonly next: Pick<OpenRecord, 'partition' | 'offset'> | undefined
  /** The partitions that were searched. */
  readonly partitions: readonly number[]
  /** With `partial`: the nodes of the partitions that did not respond, whose records are missing from this page. */
  readonly nodesMissing: readonly number[]
}

export function wireState(state: OpenRecord['state'] | undefined): OpenRecordState {
  if (state === undefined) return OpenRecordState.UNSPECIFIED
  if (Object.hasOwn(OPEN_RECORD_STATES, state)) return OPEN_RECORD_STATES[state]
  const known = Object.keys(OPEN_RECORD_STATES).join(', ')
  throw new MillraceError('INVALID_ARGUMENT', `state: ${JSON.stringify(state)} is none of ${known}`)
}

export function openRecord({ partition, record, state, since, member, report, key }: WireRecord): OpenRecord {
  const [name] = Object.entries(OPEN_RECORD_STATES).find(([, value]) => value === state) ?? ['parked']
  const open = {
    partition,
    ...failedRecord(record!),
    state: name as OpenRecord['state'],
    since: numberOf(since),
    member: member && groupMember(member),
    ...(report && { report: { percent: report.percent, note: report.note, time: Number(report.time) } }),
  }
  return withKey(open, key)
}

export function withKey<T extends object>(item: T, keyBytes: Uint8Array | undefined): T & ListedKey {
  if (keyBytes === undefined) return item
  const key = decodeText(keyBytes)
  return Object.defineProperty({ ...item, ...(key !== undefined && { key }) }, 'keyBytes', { value: keyBytes })
}

function decodeText(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    // The key is binary.
    return undefined
  }
}

/**
 * The bytes of the option `key`; undefined if the options lack it. A key that is undefined is refused, because the call would
 * then affect all keys.
 *
 * @throws INVALID_ARGUMENT
 */
export function wireKey(options: { readonly key?: unknown }): Uint8Array | undefined {
  const { key } = options
  if (typeof key === 'string') return new TextEncoder().encode(key)
  if (ArrayBuffer.isView(key) || !('key' in options)) return key as Uint8Array | undefined
  throw new MillraceError('INVALID_ARGUMENT', 'key: must be text or bytes; leave it out to select all keys')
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
