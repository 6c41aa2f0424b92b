/**
 * Every program meets every event. A row that lacks a feature's program does not compile. The features without a program are
 * checked by the drawn seeds of test/cluster/model, and here only by questions.
 *
 * `runs()` allows nothing: the program loses nothing, does nothing twice, and gets no error. What an event may do to a program
 * is named in its cell, and counts only for calls that the event has reached (see base/findings.ts).
 */
import { isExhaustive } from '../../../packages/log-store/src/testing/sample.ts'
import { startCluster } from '../../end-to-end/base/testkit.ts'
import type { Allowance } from './base/findings.ts'
import { cannotOccur, FEATURE_NAMES, type ProgramName, programsOf, type Row, runs, WORKLOAD_NAMES } from './cells.ts'
import { difficultJobs } from './events/difficult-jobs.ts'
import { recover, restore } from './events/disasters.ts'
import { damagedRange, diskAtReserve } from './events/disks.ts'
import { damagedLastWrite, olderFolder } from './events/forgetting.ts'
import { GrowingCluster, growth } from './events/growth.ts'
import { brokenLink, clockSkew, lostAnswers, oneWayCuts, powerCut, slowDisk } from './events/machines.ts'
import { besideFullDisk, besideSilentNode } from './events/maintenance.ts'
import { smallHeap } from './events/memory.ts'
import { anotherReads, otherWayIn, standsStill } from './events/neighbours.ts'
import { fromSnapshot, nodeBehind, nodeRemoved } from './events/replicas.ts'
import { allKilled, leaderChanges, nodeStaysDown, orderlyStop } from './events/restarts.ts'
import { compacted, keyErased, madeAgain, morePartitions, movedBack, recordsRemoved } from './events/topics.ts'
import { EARLIER_IS_MISSING, startEarlierCluster, upgrade } from './events/upgrade.ts'
import { erasedWhileHandled, pauseAndRetry, workersKilled, workersStop } from './events/workers.ts'
import * as jobs from './questions/jobs.ts'
import * as keys from './questions/keys.ts'
import * as records from './questions/records.ts'
import * as workers from './questions/workers.ts'

type Cells = NonNullable<Row['cells']>

const DELETED: readonly Allowance[] = ['lost', 'UNKNOWN_TOPIC', 'TOPIC_REPLACED']
const WORKER_DELETED: readonly Allowance[] = [...DELETED, 'GROUP_DELETED', 'RECORD_TAKEN_BACK']

const NO_GROUP = 'its program has no consumer group'
const HAS_KEYS = 'a topic with keys gets no more partitions'
const NEEDS_KEYS = 'a topic that has got more partitions cannot have keys'

/** When old records are removed. A job that is removed counts as ended, so its flow may end before it is handled. */
const REMOVAL: Cells = {
  kafka: runs('lost', 'OFFSET_OUT_OF_RANGE'),
  results: runs('lost', 'missing', 'RECORD_TAKEN_BACK'),
  flows: runs('lost', 'missing', 'reordered', 'RECORD_TAKEN_BACK'),
  streams: runs('lost', 'missing', 'STREAM_GONE', 'UNKNOWN_STREAM'),
  tokens: runs('lost'),
}

/** When the cluster goes back to an earlier moment. */
const ROLLBACK: Cells = {
  kafka: runs('lost', 'repeated', 'OFFSET_OUT_OF_RANGE'),
  results: runs('lost', 'repeated', 'RECORD_TAKEN_BACK', 'PRODUCER_UNKNOWN'),
  flows: runs('lost', 'missing', 'repeated', 'RECORD_TAKEN_BACK', 'PRODUCER_UNKNOWN'),
  streams: runs('lost', 'missing', 'UNKNOWN_STREAM'),
  tokens: runs('lost', 'PRODUCER_UNKNOWN'),
}

/** When nodes end and come back. */
const OUTAGE: Cells = {
  kafka: runs(),
  results: runs(),
  flows: runs(),
  streams: runs(),
  tokens: runs(),
}

/** The workloads lose nothing either. */
const HARMLESS = { cells: OUTAGE, workloads: WORKLOAD_NAMES }

const FIVE_NODES: Omit<Row, 'event'> = {
  cells: OUTAGE,
  only: ['results'],
  runsIn: 'simulation',
  notDrawn: 'it needs five nodes',
  startCluster: options => startCluster({ ...options, nodes: 5 }),
}

export const TABLE: Readonly<Record<string, Row>> = {
  'retention or a trim removes records': { event: recordsRemoved, cells: REMOVAL, asks: [records.waitingRecordsStay] },
  'the topic gets more partitions': {
    event: morePartitions,
    cells: { ...OUTAGE, streams: cannotOccur(HAS_KEYS) },
    asks: [keys.topicsWithKeysRefusePartitions],
  },
  'the topic is deleted and made again': {
    event: madeAgain,
    cells: {
      kafka: runs('lost', 'OFFSET_OUT_OF_RANGE'),
      results: runs(...WORKER_DELETED, 'missing'),
      flows: runs(...WORKER_DELETED, 'missing'),
      streams: runs(...DELETED, 'missing', 'UNKNOWN_STREAM'),
      tokens: runs(...DELETED),
    },
    asks: [records.oldIdsAreForgotten, keys.oldWriterIsRefused],
  },
  'a group is moved back': {
    event: movedBack,
    cells: {
      kafka: runs('repeated', 'missing'),
      // A repeated result is the only one where an earlier event has removed the first.
      results: runs('repeated', 'reordered', 'RECORD_TAKEN_BACK'),
      flows: runs('repeated', 'RECORD_TAKEN_BACK'),
      streams: cannotOccur(NO_GROUP),
      tokens: cannotOccur(NO_GROUP),
    },
    asks: [jobs.jobCountsOnce],
  },
  'another key is erased': { event: keyErased, notDrawn: NEEDS_KEYS, cells: OUTAGE },
  'the topic is compacted': {
    event: compacted,
    notDrawn: NEEDS_KEYS,
    // Streams are never compacted, and the programs `flows` and `tokens` give each record a key of its own.
    cells: { ...OUTAGE, kafka: runs('lost'), results: REMOVAL.results },
    asks: [records.waitingRecordsStay],
  },
  'the leader changes again and again': { ...HARMLESS, event: leaderChanges },
  'a node stops in order': {
    ...HARMLESS,
    event: orderlyStop,
    asks: [records.storedAppendsAreAnswered, records.leadershipsSpread],
  },
  'all nodes are killed': {
    ...HARMLESS,
    event: allKilled,
    runsIn: 'both, for each commit',
    asks: [
      records.offsetsAreDense,
      records.oldIdsStillCount,
      records.waitingRecordsStay,
      jobs.flowOutlastsADeletedGroup,
    ],
  },
  'a node is behind': {
    event: nodeBehind,
    workloads: ['jobs', 'sessions'],
    cells: OUTAGE,
    asks: [records.readHasNewPartitions],
  },
  'a replica is made from a snapshot': { event: fromSnapshot, cells: REMOVAL, asks: [records.waitingRecordsStay] },
  'a node stays down': { ...HARMLESS, event: nodeStaysDown },
  'a node is removed, and added again': { ...HARMLESS, event: nodeRemoved },
  'a backup is made under load and restored': { event: restore, cells: ROLLBACK, asks: [records.logsContinue] },
  'the cluster is recovered from one node': {
    event: recover,
    // The survivor may be further in one partition than in another.
    cells: { ...ROLLBACK, results: runs(...ROLLBACK.results.allows!, 'missing') },
    asks: [records.logsContinue],
  },
  'a range is damaged on all replicas': {
    event: damagedRange,
    notDrawn: 'no backup can be made afterwards',
    cells: {
      kafka: runs('lost'),
      results: runs('lost', 'missing'),
      flows: runs('lost', 'missing'),
      streams: runs('lost'),
      tokens: runs('lost'),
    },
    asks: [keys.newerKeysAreFound],
  },
  'a folder is put back from an older copy': { ...HARMLESS, event: olderFolder },
  'a last write is damaged': { ...HARMLESS, event: damagedLastWrite },
  'the disk is at its reserve': {
    event: diskAtReserve,
    cells: OUTAGE,
    asks: [records.appendsAreRefusedAndTrimsWork, jobs.workersEmptyTheQueue, keys.erasingGoesOn],
  },
  'a small heap is full': {
    event: smallHeap,
    runsIn: 'both, for each commit',
    notDrawn: 'the nodes keep their small heap',
    cells: OUTAGE,
  },
  'one key, group or target stands still': {
    event: standsStill,
    notDrawn: 'its groups stay',
    cells: OUTAGE,
    asks: [jobs.otherKeysGoOn, jobs.resultsWaitForTheirTarget],
  },
  'a call comes in by another way': {
    event: otherWayIn,
    notDrawn: 'it consists of its questions',
    cells: OUTAGE,
    asks: [
      records.largeRecordsAreRefused,
      records.oldIdsStillCount,
      records.schedulesFollowThePartitioner,
      records.everyWayNeedsThePermission,
      jobs.takeKeepsTheOrderOfAKey,
      jobs.workersGoOnAtKafkasPosition,
      jobs.twoResultsOfOneReceipt,
      keys.conditionSeesOtherPartitions,
      keys.closedStreamRefusesHttp,
      keys.erasingNeedsItsPermission,
    ],
  },
  'another feature reads what this one writes': {
    event: anotherReads,
    notDrawn: 'its groups stay',
    cells: OUTAGE,
    asks: [jobs.nextJobWaitsForResults, jobs.lastRecordWaitsForResults],
  },
  'groups are paused, and parked jobs are retried': {
    event: pauseAndRetry,
    cells: { ...OUTAGE, results: runs('reordered') },
    asks: [workers.pausedGroupGetsTheTombstone],
  },
  'workers stop while their handlers write': {
    event: workersStop,
    cells: OUTAGE,
    asks: [workers.closeWaitsForHandlers],
  },
  'a key is erased while its handler runs': {
    event: erasedWhileHandled,
    notDrawn: 'it consists of its questions',
    cells: OUTAGE,
    asks: [workers.erasedRowStaysErased, workers.erasureCancelsAWaitingFlow],
  },
  'workers and leaders are killed': { event: workersKilled, workloads: WORKLOAD_NAMES },
  'a job blocks or kills its worker': { event: difficultJobs, notDrawn: 'it has workers of its own' },
  'one node becomes five': {
    event: growth,
    notDrawn: 'it needs a cluster of one node',
    startCluster: options => startCluster({ ...options, nodes: 5, processes: GrowingCluster }),
    workloads: ['jobs'],
  },
  'an operator works beside a silent node': { ...FIVE_NODES, event: besideSilentNode },
  'an operator works beside a full disk': { ...FIVE_NODES, event: besideFullDisk, only: ['results', 'tokens'] },
  'links are cut in one direction': { ...HARMLESS, event: oneWayCuts, runsIn: 'simulation' },
  'one link stays broken': { event: brokenLink, cells: OUTAGE, runsIn: 'simulation', notDrawn: 'it takes a minute' },
  'answers are lost after a commit': { ...HARMLESS, event: lostAnswers, runsIn: 'simulation' },
  'one disk is slow': { ...HARMLESS, event: slowDisk, runsIn: 'simulation' },
  'clocks are skewed': {
    ...HARMLESS,
    event: clockSkew,
    runsIn: 'simulation',
  },
  'all nodes lose their power': {
    ...HARMLESS,
    event: powerCut,
    runsIn: 'simulation',
    asks: [records.offsetsAreDense],
  },
  'an upgrade is half done': {
    event: upgrade,
    runsIn: 'processes',
    notDrawn: 'it needs nodes of an earlier version',
    startCluster: startEarlierCluster,
    lacks: EARLIER_IS_MISSING,
    cells: OUTAGE,
    asks: [keys.compactionWaitsForTheUpgrade, keys.erasingWaitsForTheUpgrade],
  },
}

/** The programs that run in a row. The workloads slow down a whole row, so most rows have them only at night, and in drawn runs. */
export function programsIn(row: Row): ProgramName[] {
  if (isExhaustive() || row.cells === undefined || row.only !== undefined) return programsOf(row)
  return row.event === orderlyStop || row.event === allKilled ? [...FEATURE_NAMES, 'jobs'] : FEATURE_NAMES
}
