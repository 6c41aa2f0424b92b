/** Schemas of Kafka's discovery APIs: ApiVersions, Metadata, DescribeCluster and FindCoordinator. */
import {
  api,
  bool,
  errorCode,
  group,
  int8,
  int16,
  int32,
  int64,
  list,
  listOrNull,
  text,
  textOrNull,
  uuid,
} from './fields.ts'

/** Kafka's value for authorized operations that were not requested. */
const NO_OPERATIONS = -2_147_483_648

const apiVersions = api({
  key: 18,
  name: 'ApiVersions',
  versions: [0, 4],
  flexibleSince: 3,
  request: { clientSoftwareName: text({ since: 3 }), clientSoftwareVersion: text({ since: 3 }) },
  answer: {
    errorCode: errorCode(),
    apiKeys: list(group({ apiKey: int16(), minVersion: int16(), maxVersion: int16() })),
    throttleTimeMs: int32({ since: 1 }),
    supportedFeatures: list(group({ name: text(), minVersion: int16(), maxVersion: int16() }), { since: 3, tag: 0 }),
    finalizedFeaturesEpoch: int64({ since: 3, tag: 1, initial: -1 }),
    finalizedFeatures: list(group({ name: text(), maxVersionLevel: int16(), minVersionLevel: int16() }), {
      since: 3,
      tag: 2,
    }),
    zkMigrationReady: bool({ since: 3, tag: 3 }),
  },
})

const metadata = api({
  key: 3,
  name: 'Metadata',
  versions: [0, 12],
  flexibleSince: 9,
  request: {
    topics: listOrNull(group({ topicId: uuid({ since: 10 }), name: textOrNull({ nullSince: 10 }) }), { nullSince: 1 }),
    allowAutoTopicCreation: bool({ since: 4, initial: true }),
    includeClusterAuthorizedOperations: bool({ since: 8, until: 10 }),
    includeTopicAuthorizedOperations: bool({ since: 8 }),
  },
  answer: {
    throttleTimeMs: int32({ since: 3 }),
    brokers: list(group({ nodeId: int32(), host: text(), port: int32(), rack: textOrNull({ since: 1 }) })),
    clusterId: textOrNull({ since: 2 }),
    controllerId: int32({ since: 1, initial: -1 }),
    topics: list(
      group({
        errorCode: errorCode(),
        name: textOrNull({ nullSince: 12 }),
        topicId: uuid({ since: 10 }),
        isInternal: bool({ since: 1 }),
        partitions: list(
          group({
            errorCode: errorCode(),
            partitionIndex: int32(),
            leaderId: int32(),
            leaderEpoch: int32({ since: 7, initial: -1 }),
            replicaNodes: list(int32()),
            isrNodes: list(int32()),
            offlineReplicas: list(int32(), { since: 5 }),
          }),
        ),
        topicAuthorizedOperations: int32({ since: 8, initial: NO_OPERATIONS }),
      }),
    ),
    clusterAuthorizedOperations: int32({ since: 8, until: 10, initial: NO_OPERATIONS }),
  },
})

const describeCluster = api({
  key: 60,
  name: 'DescribeCluster',
  versions: [0, 1],
  flexibleSince: 0,
  request: { includeClusterAuthorizedOperations: bool(), endpointType: int8({ since: 1, initial: 1 }) },
  answer: {
    throttleTimeMs: int32(),
    errorCode: errorCode(),
    errorMessage: textOrNull(),
    endpointType: int8({ since: 1, initial: 1 }),
    clusterId: text(),
    controllerId: int32({ initial: -1 }),
    brokers: list(group({ brokerId: int32(), host: text(), port: int32(), rack: textOrNull() })),
    clusterAuthorizedOperations: int32({ initial: NO_OPERATIONS }),
  },
})

const findCoordinator = api({
  key: 10,
  name: 'FindCoordinator',
  versions: [0, 5],
  flexibleSince: 3,
  request: {
    key: text({ until: 3 }),
    keyType: int8({ since: 1 }),
    coordinatorKeys: list(text(), { since: 4 }),
  },
  answer: {
    throttleTimeMs: int32({ since: 1 }),
    errorCode: errorCode({ until: 3 }),
    errorMessage: textOrNull({ since: 1, until: 3 }),
    nodeId: int32({ until: 3 }),
    host: text({ until: 3 }),
    port: int32({ until: 3 }),
    coordinators: list(
      group({
        key: text(),
        nodeId: int32(),
        host: text(),
        port: int32(),
        errorCode: errorCode(),
        errorMessage: textOrNull(),
      }),
      { since: 4 },
    ),
  },
})

export const CLUSTER = { apiVersions, metadata, describeCluster, findCoordinator } as const
