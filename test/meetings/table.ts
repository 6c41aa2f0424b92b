/**
 * Every feature meets every event. A row that lacks a feature does not compile.
 *
 * `runs()` allows nothing: the program loses nothing, does nothing twice, and gets no error. What an event may do to a program
 * is named in its cell, and counts only for calls that the event has reached (see base/findings.ts).
 */
import type { Allowance } from './base/findings.ts'
import { asks, cannotOccur, type Row, runs } from './cells.ts'
import { recover, restore } from './events/disasters.ts'
import { damagedRange, diskAtReserve } from './events/disks.ts'
import { smallHeap } from './events/memory.ts'
import { anotherReads, otherWayIn, standsStill } from './events/neighbours.ts'
import { fromSnapshot, nodeBehind, nodeRemoved } from './events/replicas.ts'
import { allKilled, leaderChanges, nodeStaysDown, orderlyStop } from './events/restarts.ts'
import { compacted, keyErased, madeAgain, morePartitions, movedBack, recordsRemoved } from './events/topics.ts'
import { EARLIER_IS_MISSING, startEarlierCluster, upgrade } from './events/upgrade.ts'
import * as jobs from './questions/jobs.ts'
import * as keys from './questions/keys.ts'
import * as records from './questions/records.ts'

const DELETED: readonly Allowance[] = ['lost', 'UNKNOWN_TOPIC', 'TOPIC_REPLACED']
const WORKER_DELETED: readonly Allowance[] = [...DELETED, 'GROUP_DELETED', 'RECORD_TAKEN_BACK']

const NO_GROUP = 'its program has no consumer group'
const HAS_KEYS = 'a topic with keys gets no more partitions'
const NEEDS_KEYS = 'a topic that has got more partitions cannot have keys'

/** When old records are removed. A job that is removed counts as ended, so its flow may end before it is handled. */
const REMOVAL: Row['cells'] = {
  appends: runs('lost', 'OFFSET_OUT_OF_RANGE'),
  ids: runs('lost'),
  groups: runs('lost', 'RECORD_TAKEN_BACK'),
  kafka: runs('lost', 'OFFSET_OUT_OF_RANGE'),
  schedules: asks(records.waitingRecordsStay, 'missing'),
  results: runs('lost', 'missing', 'RECORD_TAKEN_BACK'),
  flows: runs('lost', 'missing', 'reordered', 'RECORD_TAKEN_BACK'),
  keys: runs('lost'),
  streams: runs('lost', 'missing', 'STREAM_GONE', 'UNKNOWN_STREAM'),
  tokens: runs('lost'),
  compaction: runs('lost'),
  erasing: runs('lost'),
}

/** When the cluster goes back to an earlier moment. */
const ROLLBACK: Row['cells'] = {
  appends: runs('lost', 'OFFSET_OUT_OF_RANGE', 'PRODUCER_UNKNOWN'),
  ids: runs('lost', 'repeated', 'PRODUCER_UNKNOWN'),
  groups: runs('lost', 'repeated', 'RECORD_TAKEN_BACK', 'PRODUCER_UNKNOWN'),
  kafka: runs('lost', 'repeated', 'OFFSET_OUT_OF_RANGE'),
  schedules: runs('lost', 'missing', 'PRODUCER_UNKNOWN'),
  results: runs('lost', 'repeated', 'RECORD_TAKEN_BACK', 'PRODUCER_UNKNOWN'),
  flows: runs('lost', 'missing', 'repeated', 'RECORD_TAKEN_BACK', 'PRODUCER_UNKNOWN'),
  keys: runs('lost', 'PRODUCER_UNKNOWN'),
  streams: runs('lost', 'missing', 'UNKNOWN_STREAM'),
  tokens: runs('lost', 'PRODUCER_UNKNOWN'),
  compaction: runs('lost', 'PRODUCER_UNKNOWN'),
  erasing: runs('lost', 'PRODUCER_UNKNOWN'),
}

/** When nodes end and come back. */
const OUTAGE: Row['cells'] = {
  appends: runs(),
  ids: runs(),
  groups: runs(),
  kafka: runs(),
  schedules: runs(),
  results: runs(),
  flows: runs(),
  keys: runs(),
  streams: runs(),
  tokens: runs(),
  compaction: runs(),
  erasing: runs(),
}

export const TABLE: Readonly<Record<string, Row>> = {
  'retention or a trim removes records': { event: recordsRemoved, cells: REMOVAL },
  'the topic gets more partitions': {
    event: morePartitions,
    cells: {
      appends: runs(),
      ids: runs(),
      groups: runs(),
      kafka: runs(),
      schedules: runs(),
      results: runs(),
      flows: runs(),
      keys: cannotOccur(HAS_KEYS, keys.refusesPartitions('accounts')),
      streams: cannotOccur(HAS_KEYS, keys.refusesPartitions('chats')),
      tokens: runs(),
      compaction: cannotOccur(HAS_KEYS, keys.refusesPartitions('compacted')),
      erasing: cannotOccur(HAS_KEYS, keys.refusesPartitions('people')),
    },
  },
  'the topic is deleted and made again': {
    event: madeAgain,
    cells: {
      appends: runs(...DELETED),
      ids: asks(records.oldIdsAreForgotten, ...DELETED, 'repeated'),
      groups: runs(...WORKER_DELETED),
      kafka: runs('lost', 'OFFSET_OUT_OF_RANGE'),
      schedules: runs(...DELETED, 'missing'),
      results: runs(...WORKER_DELETED, 'missing'),
      flows: runs(...WORKER_DELETED, 'missing'),
      keys: runs(...DELETED),
      streams: asks(keys.oldWriterIsRefused, ...DELETED, 'missing', 'UNKNOWN_STREAM'),
      tokens: runs(...DELETED),
      compaction: runs(...DELETED),
      erasing: runs(...DELETED),
    },
  },
  'a group is moved back': {
    event: movedBack,
    cells: {
      appends: cannotOccur(NO_GROUP),
      ids: cannotOccur(NO_GROUP),
      groups: runs('repeated', 'RECORD_TAKEN_BACK'),
      kafka: runs('repeated', 'missing'),
      schedules: cannotOccur(NO_GROUP),
      // A repeated result is the only one where an earlier event has removed the first.
      results: runs('repeated', 'reordered', 'RECORD_TAKEN_BACK'),
      flows: asks(jobs.jobCountsOnce, 'repeated', 'RECORD_TAKEN_BACK'),
      keys: cannotOccur(NO_GROUP),
      streams: cannotOccur(NO_GROUP),
      tokens: cannotOccur(NO_GROUP),
      compaction: cannotOccur(NO_GROUP),
      erasing: cannotOccur(NO_GROUP),
    },
  },
  'another key is erased': { event: keyErased, notDrawn: NEEDS_KEYS, cells: OUTAGE },
  'the topic is compacted': {
    event: compacted,
    notDrawn: NEEDS_KEYS,
    // Streams are never compacted, and the last three programs give each record a key of its own.
    cells: {
      ...REMOVAL,
      appends: runs('lost'),
      kafka: runs('lost'),
      streams: runs(),
      tokens: runs(),
      compaction: runs(),
      erasing: runs(),
    },
  },
  'the leader changes again and again': { event: leaderChanges, cells: OUTAGE },
  'a node stops in order': {
    event: orderlyStop,
    cells: { ...OUTAGE, appends: asks(records.storedAppendsAreAnswered) },
  },
  'all nodes are killed': {
    event: allKilled,
    cells: {
      ...OUTAGE,
      ids: asks(records.oldIdsStillCount),
      schedules: asks(records.waitingRecordsStay),
      flows: asks(jobs.flowOutlastsADeletedGroup),
    },
  },
  'a node is behind': {
    event: nodeBehind,
    cells: { ...OUTAGE, appends: asks(records.readHasNewPartitions) },
  },
  'a replica is made from a snapshot': { event: fromSnapshot, cells: REMOVAL },
  'a node stays down': { event: nodeStaysDown, cells: OUTAGE },
  'a node is removed, and added again': { event: nodeRemoved, cells: OUTAGE },
  'a backup is made under load and restored': { event: restore, cells: ROLLBACK },
  'the cluster is recovered from one node': {
    event: recover,
    // The survivor may be further in one partition than in another.
    cells: { ...ROLLBACK, results: runs(...ROLLBACK.results.allows!, 'missing') },
  },
  'a range is damaged on all replicas': {
    event: damagedRange,
    notDrawn: 'no backup can be made afterwards',
    cells: {
      appends: runs('lost'),
      ids: runs('lost'),
      groups: runs('lost'),
      kafka: runs('lost'),
      schedules: runs('missing'),
      results: runs('lost', 'missing'),
      flows: runs('lost', 'missing'),
      keys: asks(keys.newerKeysAreFound, 'lost'),
      streams: runs('lost'),
      tokens: runs('lost'),
      compaction: runs('lost'),
      erasing: runs('lost'),
    },
  },
  'the disk is at its reserve': {
    event: diskAtReserve,
    cells: {
      ...OUTAGE,
      appends: asks(records.appendsAreRefusedAndTrimsWork),
      groups: asks(jobs.workersEmptyTheQueue),
      erasing: asks(keys.erasingGoesOn),
    },
  },
  'a small heap is full': { event: smallHeap, notDrawn: 'the nodes keep their small heap', cells: OUTAGE },
  'one key, group or target stands still': {
    event: standsStill,
    notDrawn: 'its groups stay',
    cells: { ...OUTAGE, groups: asks(jobs.otherKeysGoOn), results: asks(jobs.resultsWaitForTheirTarget) },
  },
  'a call comes in by another way': {
    event: otherWayIn,
    notDrawn: 'it consists of its questions',
    cells: {
      appends: asks(records.largeRecordsAreRefused),
      ids: asks(records.oldIdsStillCount),
      groups: asks(jobs.takeKeepsTheOrderOfAKey),
      kafka: asks(jobs.workersGoOnAtKafkasPosition),
      schedules: asks(records.schedulesFollowThePartitioner),
      results: asks(jobs.twoResultsOfOneReceipt),
      flows: runs(),
      keys: asks(keys.conditionSeesOtherPartitions),
      streams: asks(keys.closedStreamRefusesHttp),
      tokens: asks(records.everyWayNeedsThePermission),
      compaction: runs(),
      erasing: asks(keys.erasingNeedsItsPermission),
    },
  },
  'another feature reads what this one writes': {
    event: anotherReads,
    notDrawn: 'its groups stay',
    cells: {
      ...OUTAGE,
      results: asks(jobs.nextJobWaitsForResults),
      flows: asks(jobs.lastRecordWaitsForResults),
    },
  },
  'an upgrade is half done': {
    event: upgrade,
    notDrawn: 'it needs nodes of an earlier version',
    startCluster: startEarlierCluster,
    lacks: EARLIER_IS_MISSING,
    cells: {
      ...OUTAGE,
      compaction: asks(keys.compactionWaitsForTheUpgrade),
      erasing: asks(keys.erasingWaitsForTheUpgrade),
    },
  },
}
