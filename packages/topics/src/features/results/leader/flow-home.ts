/** Maps a flow to its home partition, and its last record to a target partition. */
import { keyHash, partitionOf, recordSetIndex, schedulePartitionOf } from '@millrace/record'
import type { CatalogueState } from '../../../catalogue/catalogue-state.ts'
import type { CatalogueTopicEntry } from '../../../placement/topic-placement.ts'

/** A flow's home depends on the topic's original partition count, so it never changes. */
export function homeOfFlow({ growths, info }: CatalogueTopicEntry, id: string): number {
  return schedulePartitionOf(id, null, growths[0]?.partitions ?? info.partitions.length)
}

/** The current partition of the record's key. A record without a key stays in the home of its flow. */
export function partitionOfLastRecord({ info }: CatalogueTopicEntry, recordSet: Uint8Array, home: number): number {
  const key = recordSetIndex(recordSet).key(0)
  return key === null ? home : partitionOf(keyHash(key), info.partitions.length)
}

/** A topic id that the local catalogue replica has not assigned yet belongs to a new topic, not a deleted one. */
export function wasDeleted(catalogue: CatalogueState, topicId: number | bigint): boolean {
  return topicId < catalogue.counters.nextTopicId && catalogue.topicById(Number(topicId)) === undefined
}
