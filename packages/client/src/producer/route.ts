/** How one record finds its partition. */

import type { MessageInitShape } from '@bufbuild/protobuf'
import type { ScheduleSchema } from '@millrace/proto'
import { keyHash, MillraceError, partitionOf, type RecordInput } from '@millrace/record'
import type { TopicView } from '../cluster/cluster-directory.ts'
import { KEY_PLACES_LEVEL } from '../cluster/needed-level.ts'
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
  /** Shared by all records of a call that is stored as a whole, without a condition. */
  readonly together?: WholeCall | undefined
  readonly partitioner: Partitioner
  /** The record is to come later. */
  readonly schedule?: RecordSchedule | undefined
}

export interface WholeCall {
  /** Records of the call. */
  readonly count: number
  /** @throws MillraceError where they have no common partition */
  partitionIn(view: TopicView): number
}

/** The records of one call are stored, all or none, only if their partition has no record of their key behind an offset. */
export interface KeyCondition {
  /** As `keyText` gives it. */
  readonly key: string
  /** Records of the call. */
  readonly count: number
  /** −1: there must be no record of the key at all. */
  readonly after: number
  /** The timeline of the record at `after`. The condition fails if that record is lost. Undefined skips this check. */
  readonly timeline?: number | undefined
  /** When the record at `after` was appended. The condition fails if another record has that offset. Undefined skips this check. */
  readonly timestamp?: number | undefined
  /** The other partitions must not have the key either. */
  readonly isEverywhere: boolean
  /** Of the topic in which the offset counts; 0: not known. */
  readonly topicId: number
}

export type RecordSchedule = MessageInitShape<typeof ScheduleSchema> & {
  readonly id: string
  readonly $typeName?: never
}

/**
 * @param chosenBy the `routingBytes` of the record
 * @returns undefined: any partition will do
 * @throws UNKNOWN_PARTITION; INVALID_ARGUMENT where the partitioner throws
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
 * The partition in which a scheduled record is to come. It waits where the default partitioner puts it, so that every caller
 * can replace or cancel it.
 *
 * @returns undefined: the node decides when the record is due
 */
export function laterPartition({ key }: RecordInput, route: Route, view: TopicView): number | undefined {
  if (route.partitioner === defaultPartitioner || view.featureLevel < KEY_PLACES_LEVEL) return undefined
  return chosenPartition(key ?? undefined, route, view)
}

function checked(partition: number, { name, partitions }: TopicView, what: string): number {
  if (Number.isInteger(partition) && partition >= 0 && partition < partitions) return partition
  throw new MillraceError('UNKNOWN_PARTITION', `${what} ${partition}: ${name} has partitions 0 to ${partitions - 1}`, {
    details: { partition, partitions },
  })
}
