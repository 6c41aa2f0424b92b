/** Schemas of Kafka's APIs for committed offsets. */
import { api, bool, errorCode, group, int32, int64, list, listOrNull, text, textOrNull } from './fields.ts'

const offsetCommit = api({
  key: 8,
  name: 'OffsetCommit',
  versions: [2, 9],
  flexibleSince: 8,
  request: {
    groupId: text(),
    generationIdOrMemberEpoch: int32({ initial: -1 }),
    memberId: text(),
    groupInstanceId: textOrNull({ since: 7 }),
    retentionTimeMs: int64({ until: 4, initial: -1 }),
    topics: list(
      group({
        name: text(),
        partitions: list(
          group({
            partitionIndex: int32(),
            committedOffset: int64(),
            committedLeaderEpoch: int32({ since: 6, initial: -1 }),
            committedMetadata: textOrNull(),
          }),
        ),
      }),
    ),
  },
  answer: {
    throttleTimeMs: int32({ since: 3 }),
    topics: list(group({ name: text(), partitions: list(group({ partitionIndex: int32(), errorCode: errorCode() })) })),
  },
})

const askedTopic = group({ name: text(), partitionIndexes: list(int32()) })
const committedTopic = group({
  name: text(),
  partitions: list(
    group({
      partitionIndex: int32(),
      committedOffset: int64(),
      committedLeaderEpoch: int32({ since: 5, initial: -1 }),
      metadata: textOrNull(),
      errorCode: errorCode(),
    }),
  ),
})

const offsetFetch = api({
  key: 9,
  name: 'OffsetFetch',
  versions: [1, 9],
  flexibleSince: 6,
  request: {
    groupId: text({ until: 7 }),
    topics: listOrNull(askedTopic, { until: 7, nullSince: 2 }),
    groups: list(
      group({
        groupId: text(),
        memberId: textOrNull({ since: 9 }),
        memberEpoch: int32({ since: 9, initial: -1 }),
        topics: listOrNull(askedTopic),
      }),
      { since: 8 },
    ),
    requireStable: bool({ since: 7 }),
  },
  answer: {
    throttleTimeMs: int32({ since: 3 }),
    topics: list(committedTopic, { until: 7 }),
    errorCode: errorCode({ since: 2, until: 7 }),
    groups: list(
      group({
        groupId: text(),
        topics: list(committedTopic),
        errorCode: errorCode(),
      }),
      { since: 8 },
    ),
  },
})

const offsetDelete = api({
  key: 47,
  name: 'OffsetDelete',
  versions: [0, 0],
  flexibleSince: Number.POSITIVE_INFINITY,
  request: {
    groupId: text(),
    topics: list(group({ name: text(), partitions: list(group({ partitionIndex: int32() })) })),
  },
  answer: {
    errorCode: errorCode(),
    throttleTimeMs: int32(),
    topics: list(group({ name: text(), partitions: list(group({ partitionIndex: int32(), errorCode: errorCode() })) })),
  },
})

export const OFFSETS = { offsetCommit, offsetFetch, offsetDelete } as const
