/** Schemas of Kafka's record APIs: Produce, Fetch, ListOffsets, InitProducerId and DeleteRecords. */
import {
  api,
  bytesOrNull,
  errorCode,
  type Field,
  group,
  int8,
  int16,
  int32,
  int64,
  list,
  listOrNull,
  type Presence,
  text,
  textOrNull,
  uuid,
} from './fields.ts'

const currentLeader = (presence: Presence) =>
  group({ leaderId: int32({ initial: -1 }), leaderEpoch: int32({ initial: -1 }) }, presence)
const nodeEndpoints = (presence: Presence) =>
  list(group({ nodeId: int32(), host: text(), port: int32(), rack: textOrNull() }), presence)
/** A topic name field, which versions after `last` replace with a topic id. */
const untilIds = (last: number): Field<string> => text({ until: last })

const produce = api({
  key: 0,
  name: 'Produce',
  versions: [3, 12],
  flexibleSince: 9,
  request: {
    transactionalId: textOrNull(),
    acks: int16(),
    timeoutMs: int32(),
    topicData: list(
      group({ name: untilIds(12), partitionData: list(group({ index: int32(), records: bytesOrNull() })) }),
    ),
  },
  answer: {
    responses: list(
      group({
        name: untilIds(12),
        partitionResponses: list(
          group({
            index: int32(),
            errorCode: errorCode(),
            baseOffset: int64(),
            logAppendTimeMs: int64({ initial: -1 }),
            logStartOffset: int64({ since: 5, initial: -1 }),
            recordErrors: list(group({ batchIndex: int32(), batchIndexErrorMessage: textOrNull() }), { since: 8 }),
            errorMessage: textOrNull({ since: 8 }),
            currentLeader: currentLeader({ since: 10, tag: 0 }),
          }),
        ),
      }),
    ),
    throttleTimeMs: int32(),
    nodeEndpoints: nodeEndpoints({ since: 10, tag: 0 }),
  },
})

const fetch = api({
  key: 1,
  name: 'Fetch',
  versions: [4, 16],
  flexibleSince: 12,
  request: {
    clusterId: textOrNull({ since: 12, tag: 0 }),
    replicaId: int32({ until: 14, initial: -1 }),
    replicaState: group(
      { replicaId: int32({ initial: -1 }), replicaEpoch: int64({ initial: -1 }) },
      { since: 15, tag: 1 },
    ),
    maxWaitMs: int32(),
    minBytes: int32(),
    maxBytes: int32({ initial: 0x7fff_ffff }),
    isolationLevel: int8(),
    sessionId: int32({ since: 7 }),
    sessionEpoch: int32({ since: 7, initial: -1 }),
    topics: list(
      group({
        topic: untilIds(12),
        topicId: uuid({ since: 13 }),
        partitions: list(
          group({
            partition: int32(),
            currentLeaderEpoch: int32({ since: 9, initial: -1 }),
            fetchOffset: int64(),
            lastFetchedEpoch: int32({ since: 12, initial: -1 }),
            logStartOffset: int64({ since: 5, initial: -1 }),
            partitionMaxBytes: int32(),
          }),
        ),
      }),
    ),
    forgottenTopicsData: list(group({ topic: untilIds(12), topicId: uuid({ since: 13 }), partitions: list(int32()) }), {
      since: 7,
    }),
    rackId: text({ since: 11 }),
  },
  answer: {
    throttleTimeMs: int32(),
    errorCode: errorCode({ since: 7 }),
    sessionId: int32({ since: 7 }),
    responses: list(
      group({
        topic: untilIds(12),
        topicId: uuid({ since: 13 }),
        partitions: list(
          group({
            partitionIndex: int32(),
            errorCode: errorCode(),
            highWatermark: int64(),
            lastStableOffset: int64({ initial: -1 }),
            logStartOffset: int64({ since: 5, initial: -1 }),
            divergingEpoch: group(
              { epoch: int32({ initial: -1 }), endOffset: int64({ initial: -1 }) },
              { since: 12, tag: 0 },
            ),
            currentLeader: currentLeader({ since: 12, tag: 1 }),
            snapshotId: group(
              { endOffset: int64({ initial: -1 }), epoch: int32({ initial: -1 }) },
              { since: 12, tag: 2 },
            ),
            abortedTransactions: listOrNull(group({ producerId: int64(), firstOffset: int64() })),
            preferredReadReplica: int32({ since: 11, initial: -1 }),
            records: bytesOrNull(),
          }),
        ),
      }),
    ),
    nodeEndpoints: nodeEndpoints({ since: 16, tag: 0 }),
  },
})

const listOffsets = api({
  key: 2,
  name: 'ListOffsets',
  versions: [1, 6],
  flexibleSince: 6,
  request: {
    replicaId: int32(),
    isolationLevel: int8({ since: 2 }),
    topics: list(
      group({
        name: text(),
        partitions: list(
          group({
            partitionIndex: int32(),
            currentLeaderEpoch: int32({ since: 4, initial: -1 }),
            timestamp: int64(),
          }),
        ),
      }),
    ),
  },
  answer: {
    throttleTimeMs: int32({ since: 2 }),
    topics: list(
      group({
        name: text(),
        partitions: list(
          group({
            partitionIndex: int32(),
            errorCode: errorCode(),
            timestamp: int64({ initial: -1 }),
            offset: int64({ initial: -1 }),
            leaderEpoch: int32({ since: 4, initial: -1 }),
          }),
        ),
      }),
    ),
  },
})

const initProducerId = api({
  key: 22,
  name: 'InitProducerId',
  versions: [0, 4],
  flexibleSince: 2,
  request: {
    transactionalId: textOrNull(),
    transactionTimeoutMs: int32(),
    producerId: int64({ since: 3, initial: -1 }),
    producerEpoch: int16({ since: 3, initial: -1 }),
  },
  answer: {
    throttleTimeMs: int32(),
    errorCode: errorCode(),
    producerId: int64({ initial: -1 }),
    producerEpoch: int16(),
  },
})

const deleteRecords = api({
  key: 21,
  name: 'DeleteRecords',
  versions: [0, 2],
  flexibleSince: 2,
  request: {
    topics: list(group({ name: text(), partitions: list(group({ partitionIndex: int32(), offset: int64() })) })),
    timeoutMs: int32(),
  },
  answer: {
    throttleTimeMs: int32(),
    topics: list(
      group({
        name: text(),
        partitions: list(group({ partitionIndex: int32(), lowWatermark: int64(), errorCode: errorCode() })),
      }),
    ),
  },
})

export const RECORDS = { produce, fetch, listOffsets, initProducerId, deleteRecords } as const
