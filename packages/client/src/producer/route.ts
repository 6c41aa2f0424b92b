/** How one record finds its partition. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import type { ScheduleSchema } from '@millrace/proto'
import { keyHash, partitionOf } from '@millrace/record'
import type { PartitionExpectation } from '../links/append-link.ts'

/** Chooses the partition of a record with a key: 0 to `partitions` − 1. */
export type Partitioner = (key: Uint8Array, partitions: number) => number

export const defaultPartitioner: Partitioner = (key, partitions) => partitionOf(keyHash(key), partitions)

/** What the caller says about it; records of one call share it where they can. */
export interface Route {
  readonly partition: number | undefined
  readonly expect: PartitionExpectation | undefined
  /** Shared by all records of the call. */
  readonly condition?: KeyCondition | undefined
  readonly partitioner: Partitioner
  /** The record is to come later. */
  readonly schedule?: RecordSchedule | undefined
}

/** The records of one call are stored, all or none, only if their partition has no record of their key behind an offset. */
export interface KeyCondition {
  /** As `keyText` gives it. */
  readonly key: string
  /** Records of the call. */
  readonly count: number
  /** −1: there must be no record of the key at all. */
  readonly after: number
  /** The other partitions must not have the key either. */
  readonly isEverywhere: boolean
  /** Of the topic in which the offset counts; 0: not known. */
  readonly topicId: number
}

export type RecordSchedule = MessageInitShape<typeof ScheduleSchema> & { readonly id: string }
