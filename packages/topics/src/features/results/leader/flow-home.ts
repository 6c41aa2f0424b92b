/** Where flows wait, and where their last records go. */
import { keyHash, partitionOf, recordSetIndex, schedulePartitionOf } from '@millrace/record'
import type { CatalogueState, CatalogueTopicEntry } from '../../../catalogue/catalogue-state.ts'

/** It follows from the number of partitions with which the topic was created, so it never changes. */
export function homeOfFlow({ growths, info }: CatalogueTopicEntry, id: string): number {
  return schedulePartitionOf(id, null, growths[0]?.partitions ?? info.partitions.length)
}

/** That of its key now. A record without a key stays in the home of its flow. */
export function partitionOfLastRecord({ info }: CatalogueTopicEntry, recordSet: Uint8Array, home: number): number {
  const key = recordSetIndex(recordSet).key(0)
  return key === null ? home : partitionOf(keyHash(key), info.partitions.length)
}

/** An id that this replica of the catalogue has not given yet is that of a new topic. */
export function wasDeleted(catalogue: CatalogueState, topicId: number | bigint): boolean {
  return topicId < catalogue.counters.nextTopicId && catalogue.topicById(Number(topicId)) === undefined
}
