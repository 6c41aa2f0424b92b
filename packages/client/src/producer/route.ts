/** Chooses the partition of a record. */

import type { MessageInitShape } from '@bufbuild/protobuf'
import type { ScheduleSchema } from '@millrace/proto'
import { keyHash, MillraceError, partitionOf, type RecordInput } from '@millrace/record'
import { KEY_PLACEMENT_LEVEL } from '../cluster/needed-level.ts'
import type { TopicView } from '../cluster/topic-view.ts'
import type { PartitionExpectation } from '../links/append-link.ts'

/** Chooses the partition of a record with a key: 0 to `partitions` − 1. */
export type Partitioner = (key: Uint8Array, partitions: number) => number

/** Selects a partition by the CRC-32 of the key. A topic handle uses it unless it has a `partitioner`. */
export const defaultPartitioner: Partitioner = (key, partitions) => partitionOf(keyHash(key), partitions)

/** A record's routing options and conditions. Records of one call share one object where possible. */
export interface Route {
  readonly partition: number | undefined
  readonly expect: PartitionExpectation | undefined
  /** The key condition, shared by all records of the call. */
  readonly condition?: KeyCondition | undefined
  /**
   * Shared by all records of one atomic append, to keep them in one batch. Unset for a conditional append, whose
   * records are grouped by their condition.
   */
  readonly together?: AtomicCall | undefined
  readonly partitioner: Partitioner
  /** The record's schedule, if it is a scheduled record. */
  readonly schedule?: RecordSchedule | undefined
}

export interface AtomicCall {
  /** Number of records in the call. */
  readonly count: number
  /**
   * Returns the records' common partition.
   * @throws MillraceError if they span partitions
   */
  partitionIn(view: TopicView): number
}

/**
 * A call's records are stored atomically, and only if their partition has no record of their key after a given offset.
 */
export interface KeyCondition {
  /** The record key as a string, with one character per byte. */
  readonly key: string
  /** Number of records in the call. */
  readonly count: number
  /** The key must have no record after this offset. −1 means no record at all. */
  readonly after: number
  /**
   * Timeline of the record that the key condition refers to. The condition fails if that record is lost. Undefined
   * skips this check.
   */
  readonly timeline?: number | undefined
  /**
   * Append time of the record that the key condition refers to. The condition fails if another record has that offset.
   * Undefined skips this check.
   */
  readonly timestamp?: number | undefined
  /** Whether the key must also be absent from all other partitions. */
  readonly isEverywhere: boolean
  /** Topic id of the record that the key condition refers to, or 0 if unknown. */
  readonly topicId: number
}

export type RecordSchedule = MessageInitShape<typeof ScheduleSchema> & {
  readonly id: string
  readonly $typeName?: never
}

/**
 * @param chosenBy the record's `routingBytes`
 * @returns the record's partition, or undefined if any will do
 * @throws UNKNOWN_PARTITION; INVALID_ARGUMENT if the partitioner throws
 */
export function chosenPartition(chosenBy: Uint8Array | undefined, route: Route, view: TopicView): number | undefined {
  if (route.partition !== undefined) return checked(route.partition, view, 'partition')
  if (chosenBy === undefined) return undefined
  let partition: number
  try {
    partition = route.partitioner(chosenBy, view.partitions)
  } catch (error) {
    throw new MillraceError('INVALID_ARGUMENT', `the partitioner fails: ${String(error)}`, { cause: error })
  }
  return checked(partition, view, 'the partitioner’s answer')
}

/**
 * The partition into which a custom partitioner releases a scheduled record. Until then the record is stored where the
 * default partitioner puts it, so that every client can replace or cancel it.
 *
 * @returns undefined to let the node choose at release time
 */
export function releasePartition({ key }: RecordInput, route: Route, view: TopicView): number | undefined {
  if (route.partitioner === defaultPartitioner || view.featureLevel < KEY_PLACEMENT_LEVEL) return undefined
  return chosenPartition(key ?? undefined, route, view)
}

function checked(partition: number, { name, partitions }: TopicView, what: string): number {
  if (Number.isInteger(partition) && partition >= 0 && partition < partitions) return partition
  throw new MillraceError('UNKNOWN_PARTITION', `${what} ${partition}: ${name} has partitions 0 to ${partitions - 1}`, {
    details: { partition, partitions },
  })
}
