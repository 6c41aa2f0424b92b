import { api, bool, errorCode, group, int8, int16, int32, list, listOrNull, text, textOrNull, uuid } from './fields.ts'

const createTopics = api({
  key: 19,
  name: 'CreateTopics',
  versions: [2, 7],
  flexibleSince: 5,
  request: {
    topics: list(
      group({
        name: text(),
        numPartitions: int32(),
        replicationFactor: int16(),
        assignments: list(group({ partitionIndex: int32(), brokerIds: list(int32()) })),
        configs: list(group({ name: text(), value: textOrNull() })),
      }),
    ),
    timeoutMs: int32({ initial: 60_000 }),
    validateOnly: bool(),
  },
  answer: {
    throttleTimeMs: int32(),
    topics: list(
      group({
        name: text(),
        topicId: uuid({ since: 7 }),
        errorCode: errorCode(),
        errorMessage: textOrNull(),
        topicConfigErrorCode: int16({ since: 5, tag: 0 }),
        numPartitions: int32({ since: 5, initial: -1 }),
        replicationFactor: int16({ since: 5, initial: -1 }),
        configs: listOrNull(
          group({
            name: text(),
            value: textOrNull(),
            readOnly: bool(),
            configSource: int8({ initial: -1 }),
            isSensitive: bool(),
          }),
          { since: 5 },
        ),
      }),
    ),
  },
})

const deleteTopics = api({
  key: 20,
  name: 'DeleteTopics',
  versions: [1, 6],
  flexibleSince: 4,
  request: {
    topics: list(group({ name: textOrNull(), topicId: uuid() }), { since: 6 }),
    topicNames: list(text(), { until: 5 }),
    timeoutMs: int32(),
  },
  answer: {
    throttleTimeMs: int32(),
    responses: list(
      group({
        name: textOrNull({ nullSince: 6 }),
        topicId: uuid({ since: 6 }),
        errorCode: errorCode(),
        errorMessage: textOrNull({ since: 5 }),
      }),
    ),
  },
})

const createPartitions = api({
  key: 37,
  name: 'CreatePartitions',
  versions: [0, 3],
  flexibleSince: 2,
  request: {
    topics: list(group({ name: text(), count: int32(), assignments: listOrNull(group({ brokerIds: list(int32()) })) })),
    timeoutMs: int32(),
    validateOnly: bool(),
  },
  answer: {
    throttleTimeMs: int32(),
    results: list(group({ name: text(), errorCode: errorCode(), errorMessage: textOrNull() })),
  },
})

const describeConfigs = api({
  key: 32,
  name: 'DescribeConfigs',
  versions: [1, 4],
  flexibleSince: 4,
  request: {
    resources: list(group({ resourceType: int8(), resourceName: text(), configurationKeys: listOrNull(text()) })),
    includeSynonyms: bool(),
    includeDocumentation: bool({ since: 3 }),
  },
  answer: {
    throttleTimeMs: int32(),
    results: list(
      group({
        errorCode: errorCode(),
        errorMessage: textOrNull(),
        resourceType: int8(),
        resourceName: text(),
        configs: list(
          group({
            name: text(),
            value: textOrNull(),
            readOnly: bool(),
            configSource: int8({ initial: -1 }),
            isSensitive: bool(),
            synonyms: list(group({ name: text(), value: textOrNull(), source: int8() })),
            configType: int8({ since: 3 }),
            documentation: textOrNull({ since: 3 }),
          }),
        ),
      }),
    ),
  },
})

const ALTERED = {
  throttleTimeMs: int32(),
  responses: list(
    group({ errorCode: errorCode(), errorMessage: textOrNull(), resourceType: int8(), resourceName: text() }),
  ),
}

const alterConfigs = api({
  key: 33,
  name: 'AlterConfigs',
  versions: [0, 2],
  flexibleSince: 2,
  request: {
    resources: list(
      group({
        resourceType: int8(),
        resourceName: text(),
        configs: list(group({ name: text(), value: textOrNull() })),
      }),
    ),
    validateOnly: bool(),
  },
  answer: ALTERED,
})

const incrementalAlterConfigs = api({
  key: 44,
  name: 'IncrementalAlterConfigs',
  versions: [0, 1],
  flexibleSince: 1,
  request: {
    resources: list(
      group({
        resourceType: int8(),
        resourceName: text(),
        configs: list(group({ name: text(), configOperation: int8(), value: textOrNull() })),
      }),
    ),
    validateOnly: bool(),
  },
  answer: ALTERED,
})

export const TOPICS = {
  createTopics,
  deleteTopics,
  createPartitions,
  describeConfigs,
  alterConfigs,
  incrementalAlterConfigs,
} as const
