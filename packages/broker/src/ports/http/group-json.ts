/** Consumer groups as the HTTP routes show them. */
import {
  type BlockedKey,
  type ConsumerGroup,
  type FindRecordResponse,
  type GroupMember,
  type GroupPartition,
  type ListOpenRecordsResponse,
  OPEN_RECORD_STATES,
  type OpenRecord,
  OpenRecordState,
  orderName,
  outcomeName,
  plainBlockReason,
  RecordPlace,
} from '@millrace/proto'
import { fieldsIn, GROUP_FIELDS, plainFields } from '@millrace/record'
import { keyJson } from './key-json.ts'

export const STATES: Readonly<Record<'all' | keyof typeof OPEN_RECORD_STATES, OpenRecordState>> = {
  all: OpenRecordState.UNSPECIFIED,
  ...OPEN_RECORD_STATES,
}

export function groupJson({ topic, group, order, settings }: ConsumerGroup): object {
  const letters = settings!.deadLetters?.topic && { deadLetters: plainFields(settings!.deadLetters) }
  // `name` is the older name of `group`.
  return { topic, group, name: group, order: orderName(order), ...fieldsIn(GROUP_FIELDS, settings!), ...letters }
}

export function partitionJson(partition: GroupPartition): object {
  const { leaderNode, haltReason } = partition
  if (leaderNode === 0) return { partition: partition.partition, leaderNode, haltReason }
  const { members, failed, handedOutRecords, waitingRecords, parkedRecords, blockingKey, ...others } = partition
  return {
    ...plainFields(others),
    ...(blockingKey !== undefined && { blockingKey: blockedKeyJson(blockingKey) }),
    members: members.map(memberJson),
    failed: failed.map(plainFields),
    handedOutRecords: handedOutRecords.map(recordJson),
    waitingRecords: waitingRecords.map(recordJson),
    parkedRecords: parkedRecords.map(recordJson),
  }
}

export function blockedKeyJson({ key, reason, ...others }: BlockedKey): object {
  return { ...keyJson(key), ...plainBlockReason(reason), ...plainFields(others) }
}

const PLACES = {
  ahead: RecordPlace.AHEAD,
  done: RecordPlace.DONE,
  removed: RecordPlace.REMOVED,
}

/** Renders one record's state in a consumer group. */
export function foundJson(found: FindRecordResponse): object {
  const { place, before, record, outcome, paused, behindParked, parkedPartition } = found
  const pause = paused && { paused }
  if (record !== undefined) return { ...recordJson(record), ...pause }
  const state = nameIn(PLACES, place)
  return {
    state,
    outcome: outcomeName(outcome),
    ...(place === RecordPlace.AHEAD && { before: Number(before), ...pause }),
    ...(behindParked !== undefined && { behindParked: Number(behindParked), parkedPartition }),
  }
}

/** Renders a page of open records, with a `next` cursor if more follow. */
export function openRecordsJson({ records, reasons, more, nodesMissing }: ListOpenRecordsResponse): object {
  const last = more ? records.at(-1) : undefined
  return {
    records: records.map(recordJson),
    reasons: reasons.map(({ error, ...others }) => ({ reason: error, ...plainFields(others) })),
    ...(last !== undefined && { next: `${last.partition}-${last.record!.offset}` }),
    nodesMissing,
  }
}

function recordJson({ partition, state, record, since, member, report, key }: OpenRecord): object {
  return {
    partition,
    state: nameIn(STATES, state),
    ...plainFields({ ...record, since }),
    ...keyJson(key),
    ...(member !== undefined && { member: memberJson(member) }),
    ...(report !== undefined && { report: plainFields(report) }),
  }
}

export function kafkaMemberJson(member: GroupMember): object {
  return { ...memberJson(member), partitions: member.partitions }
}

function memberJson({ info, partitions: _partitions, ...member }: GroupMember): object {
  return { ...plainFields(member), name: '', address: '', identity: '', ...plainFields(info ?? {}) }
}

function nameIn(names: Readonly<Record<string, number>>, value: number): string | undefined {
  return Object.entries(names).find(([, known]) => known === value)?.[0]
}
