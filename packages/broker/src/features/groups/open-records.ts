/** A consumer group's open records in one partition: handed out, awaiting a retry, or parked. No I/O. */
import { create, type MessageInitShape } from '@bufbuild/protobuf'
import {
  FailedRecordSchema,
  type FailureReason,
  FailureReasonSchema,
  type GroupMember,
  type OpenRecord as OpenRecordMessage,
  OpenRecordSchema,
  OpenRecordState,
  type RecordReportSchema,
} from '@millrace/proto'
import { reasonOf } from '@millrace/record'
import type { RecordReport } from '@millrace/topics'
import {
  type ConsumerGroupState,
  failureCounts,
  fenceTimeMs,
  type HandOut,
  type ListedRecord,
} from '@millrace/topics/consumers'

export interface OpenRecord {
  readonly offset: number
  readonly state: OpenRecordState
  /** The key's hash, in a group with the order `key`. */
  readonly lock: number
  readonly attempts: number
  readonly deaths: number
  readonly dueMs: number | undefined
  readonly error: string
  /** When the record was handed out, failed or was parked. */
  readonly sinceMs: number | undefined
  /** The member that holds the record, or 0. */
  readonly member: number
  /** Fence of the record's hand-out, or 0 if it is not handed out. */
  readonly fence: number
}

/** Leader-only information about a consumer group that is not in its replicated state. */
export interface Holders {
  /** The members that may hold records, by id. */
  readonly members: ReadonlyMap<number, GroupMember>
  readonly reportOf: (fence: number, offset: number) => RecordReport | undefined
}

/** Maximum number of failure reasons listed, most frequent first. */
const REASONS_MAX = 100

/** @returns all open records, unordered */
export function openRecords({ handOuts, listed }: Pick<ConsumerGroupState, 'handOuts' | 'listed'>): OpenRecord[] {
  const open: OpenRecord[] = []
  for (const handOut of handOuts.values())
    for (const [offset, tries] of handOut.records) open.push(heldRecord(offset, tries, handOut))
  for (const [offset, record] of listed) open.push(listedRecord(offset, record))
  return open
}

/** Looks up one open record by offset, without building the whole list. */
export function openRecordAt({ handOuts, listed }: ConsumerGroupState, offset: number): OpenRecord | undefined {
  for (const handOut of handOuts.values()) {
    const tries = handOut.records.get(offset)
    if (tries !== undefined) return heldRecord(offset, tries, handOut)
  }
  const record = listed.get(offset)
  return record && listedRecord(offset, record)
}

/** A job whose results are in transit counts as handed out, although no member has it any more. */
export function recordInTransit(offset: number, fence: number): OpenRecord {
  return heldRecord(offset, { attempts: 0, deaths: 0, lock: 0 }, { fence, member: 0 })
}

function heldRecord(
  offset: number,
  { attempts, deaths, lock }: Pick<OpenRecord, 'attempts' | 'deaths' | 'lock'>,
  { fence, member }: Pick<HandOut, 'fence' | 'member'>,
): OpenRecord {
  const state = OpenRecordState.HANDED_OUT
  return {
    offset,
    lock,
    attempts,
    deaths,
    state,
    dueMs: undefined,
    error: '',
    sinceMs: fenceTimeMs(fence),
    member,
    fence,
  }
}

function listedRecord(offset: number, record: ListedRecord): OpenRecord {
  const { lock, dueMs, waitMs, error, parkedMs } = record
  const failed = { offset, lock, ...failureCounts(record), dueMs, error, member: 0, fence: 0 }
  if (dueMs === undefined) return { ...failed, state: OpenRecordState.PARKED, sinceMs: parkedMs }
  return { ...failed, state: OpenRecordState.WAITING, sinceMs: dueMs - waitMs }
}

export function openRecordMessage(
  partition: number,
  { offset, state, attempts, deaths, dueMs, error, sinceMs, member, fence }: OpenRecord,
  { members, reportOf }: Holders,
): OpenRecordMessage {
  const holder = members.get(member)
  const report = reportOf(fence, offset)
  const due = dueMs === undefined ? {} : { dueTime: BigInt(dueMs) }
  return create(OpenRecordSchema, {
    partition,
    state,
    record: create(FailedRecordSchema, { offset: BigInt(offset), attempts, deaths, error, ...due }),
    ...(sinceMs !== undefined && { since: BigInt(sinceMs) }),
    ...(holder !== undefined && { member: holder }),
    ...(report !== undefined && { report: reportMessage(report) }),
  })
}

function reportMessage({ percent, note, timeMs }: RecordReport): MessageInitShape<typeof RecordReportSchema> {
  return { ...(percent !== undefined && { percent }), note, time: BigInt(Math.round(timeMs)) }
}

/** Counts failed records by reason. */
export class FailureReasons {
  readonly #byReason = new Map<string, { records: number; lastMs: number | undefined }>()

  /**
   * Counts records that failed with this error.
   * @param lastMs when the last of them failed
   */
  add(error: string, records: number, lastMs: number | undefined): void {
    if (error === '') return
    const reason = reasonOf(error)
    const known = this.#byReason.get(reason)
    const last = Math.max(known?.lastMs ?? 0, lastMs ?? 0)
    this.#byReason.set(reason, { records: (known?.records ?? 0) + records, lastMs: last || undefined })
  }

  list(): FailureReason[] {
    return [...this.#byReason]
      .sort(([, a], [, b]) => b.records - a.records)
      .slice(0, REASONS_MAX)
      .map(([error, { records, lastMs }]) =>
        create(FailureReasonSchema, { error, records, ...(lastMs !== undefined && { lastTime: BigInt(lastMs) }) }),
      )
  }
}
