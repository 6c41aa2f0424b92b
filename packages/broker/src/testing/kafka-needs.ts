/** One request of each kind that Kafka clients send, with the permission that it needs. */
import type { APIS } from '@millrace/kafka'
import { Permission } from '@millrace/proto'

/** There is none with this name, so that nothing is changed or waited for. */
export const TOPIC = 'nothing'
const GROUP = 'group'
const { APPEND, READ, CONSUME, MANAGE } = Permission

export type KafkaCallName = Exclude<keyof typeof APIS, 'saslHandshake' | 'saslAuthenticate'>

/** What each request of a Kafka client needs, and one that names a topic or a group, of the newest version or another. */
export const KAFKA_REQUESTS: {
  readonly [K in KafkaCallName]: readonly [
    need: Permission | undefined,
    request: Record<string, unknown>,
    version?: number,
  ]
} = {
  apiVersions: [undefined, { clientSoftwareName: 'a', clientSoftwareVersion: '1' }],
  metadata: [Permission.KNOW_TOPIC, { topics: [{ name: TOPIC }] }],
  describeCluster: [Permission.KNOWN, {}],
  findCoordinator: [Permission.KNOWN, { coordinatorKeys: [GROUP] }],
  initProducerId: [Permission.KNOWN, { transactionalId: null }],
  produce: [
    APPEND,
    {
      transactionalId: null,
      acks: -1,
      topicData: [{ name: TOPIC, partitionData: [{ index: 0, records: Buffer.of(1) }] }],
    },
  ],
  // Later ones name topics by an id.
  fetch: [READ, { topics: [{ topic: TOPIC, partitions: [{ partition: 0 }] }] }, 12],
  listOffsets: [READ, { topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }] }],
  deleteRecords: [MANAGE, { topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 0 }] }] }],
  createTopics: [MANAGE, { topics: [{ name: TOPIC, numPartitions: 1, replicationFactor: 1 }], validateOnly: true }],
  deleteTopics: [MANAGE, { topics: [{ name: TOPIC }] }],
  createPartitions: [MANAGE, { topics: [{ name: TOPIC, count: 2 }] }],
  describeConfigs: [Permission.KNOW_TOPIC, { resources: [{ resourceType: 2, resourceName: TOPIC }] }],
  alterConfigs: [MANAGE, { resources: [{ resourceType: 2, resourceName: TOPIC }] }],
  incrementalAlterConfigs: [
    MANAGE,
    {
      resources: [
        { resourceType: 2, resourceName: TOPIC, configs: [{ name: 'retention.ms', configOperation: 0, value: '1' }] },
      ],
    },
  ],
  joinGroup: [CONSUME, { groupId: GROUP }],
  syncGroup: [CONSUME, { groupId: GROUP }],
  heartbeat: [CONSUME, { groupId: GROUP }],
  leaveGroup: [CONSUME, { groupId: GROUP }],
  offsetCommit: [
    CONSUME,
    { groupId: GROUP, topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: 0 }] }] },
  ],
  offsetFetch: [CONSUME, { groups: [{ groupId: GROUP, topics: [{ name: TOPIC, partitionIndexes: [0] }] }] }],
  offsetDelete: [MANAGE, { groupId: GROUP, topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0 }] }] }],
  describeGroups: [Permission.KNOW_TOPIC, { groups: [GROUP] }],
  listGroups: [Permission.KNOWN, {}],
  deleteGroups: [MANAGE, { groupsNames: [GROUP] }],
}
