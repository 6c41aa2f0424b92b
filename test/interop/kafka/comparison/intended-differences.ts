/** Where Millrace answers differently on purpose. */
import { KafkaError } from '../../../../packages/kafka/src/index.ts'

export interface IntendedDifference {
  readonly request: RegExp
  readonly path: RegExp
  /** What Millrace may answer there; undefined among them: nothing. Absent: anything. */
  readonly here?: readonly unknown[]
  readonly reason: string
  /** Words of docs/concepts/from-kafka.md that tell users of it. Absent: clients do the same with both answers. */
  readonly manual?: string
}

export const INTENDED_DIFFERENCES: readonly IntendedDifference[] = [
  {
    request: /^ApiVersions/,
    path: /^apiKeys\/\d+$/,
    here: [undefined],
    reason: 'Millrace offers only the requests that it serves.',
    manual: 'Transactions, SCRAM, Kerberos, ACLs and quotas',
  },
  {
    request: /^ApiVersions/,
    path: /^apiKeys\/\d+\/maxVersion$|Features/,
    reason: "Later versions and Kafka's features bring what Millrace does not have.",
    manual: 'clients choose among the versions',
  },
  {
    request: /^SaslHandshake/,
    path: /^(errorCode|mechanisms)$/,
    reason: 'A program that logs in works unchanged with the broker of a unit test.',
    manual: 'Without authentication every login succeeds',
  },
  {
    request: /^DescribeCluster: with permissions/,
    path: /^clusterAuthorizedOperations$/,
    here: [-(2 ** 31)],
    reason: 'Permissions are not ACLs, so the answer says that it does not name them.',
    manual: 'ACLs and quotas',
  },
  {
    request: /^(Metadata|ListOffsets)/,
    path: /\/leaderEpoch$/,
    here: [-1],
    reason: 'Clients get committed records only, which no later leader cuts off.',
    manual: 'epochs of leaders',
  },
  {
    request: /^FindCoordinator: a transaction/,
    path: /\/errorCode$/,
    here: [KafkaError.INVALID_REQUEST],
    reason: 'There are no transactions.',
    manual: 'A producer with a `transactional.id` fails at its start',
  },
  {
    request: /^(CreateTopics|DescribeConfigs)/,
    path: /\/configs\/(?!retention\.)[\w.]+$/,
    here: [undefined],
    reason: 'Settings that are not stored would show a value that nobody has set.',
    manual: 'descriptions of a topic leave them out',
  },
  {
    request: /^(CreateTopics|DescribeConfigs)/,
    path: /\/retention\.ms\/value$/,
    here: ['-1'],
    reason: 'Nothing expires unless somebody has chosen a limit.',
    manual: 'Unlike in Kafka, both are unlimited by default',
  },
  {
    request: /^(CreateTopics|DescribeConfigs)/,
    path: /\/max\.message\.bytes\/value$/,
    here: ['1048576'],
    reason: 'The limit is that of all records of Millrace.',
    manual: 'The limit is 1 MiB for each record',
  },
  {
    request: /^(CreateTopics|DescribeConfigs|Produce: a time that is a day ahead)/,
    path: /\/message\.timestamp\.after\.max\.ms\/value$|^responses\/future\//,
    reason: 'Records of the SDK may have any time, and so may those of Kafka clients.',
    manual: 'No record is refused for its time',
  },
  {
    request: /^(CreateTopics|DescribeConfigs)/,
    path: /\/min\.insync\.replicas\/configSource$|\/synonyms\/|^results\/1\/configs\//,
    reason: "Nodes have none of Kafka's settings, so a topic inherits none.",
    manual: 'settings of brokers',
  },
  {
    request: /^DescribeConfigs: after compact behind delete/,
    path: /\/cleanup\.policy\/value$/,
    here: ['compact,delete'],
    reason: 'The policy is stored, not the text that named it.',
    manual: '`delete,compact` is reported as `compact,delete`',
  },
  {
    request: /^IncrementalAlterConfigs: a node/,
    path: /\/errorCode$/,
    here: [KafkaError.INVALID_REQUEST],
    reason: 'Nodes are configured by their files.',
    manual: 'settings of brokers',
  },
  {
    request: /^CreateTopics: .*, which does not hold/,
    path: /\/errorCode$/,
    here: [KafkaError.INVALID_CONFIG],
    reason: 'Millrace would not do what the setting asks for.',
    manual: 'any other one is refused with `INVALID_CONFIG`',
  },
  {
    request: /^CreateTopics: a setting without a value/,
    path: /\/errorCode$/,
    here: [KafkaError.NONE],
    reason: 'Earlier releases took it for the default.',
    manual: 'A setting without a value',
  },
  {
    request: /^CreateTopics: the defaults/,
    path: /\/numPartitions$/,
    here: [3],
    reason: 'Topics have the defaults of Millrace, also when a Kafka client creates them.',
    manual: '`num.partitions`',
  },
  {
    request: /^CreateTopics: replicas placed by hand/,
    path: /\/errorCode$/,
    here: [KafkaError.INVALID_REPLICA_ASSIGNMENT],
    reason: 'The catalogue places and moves replicas.',
    manual: 'Millrace places them',
  },
  {
    request: /^CreateTopics: a trial$/,
    path: /\/topicId$/,
    here: ['0'.repeat(32)],
    reason: 'Kafka makes up an id that no topic ever gets.',
  },
  {
    request: /^(CreateTopics|CreatePartitions|ListOffsets): a (name|partition) twice/,
    path: / again$|^topics\/times\/partitions\/0\/(errorCode|offset)$/,
    reason: 'Each item of the request has an answer, and the repeated one is refused.',
    manual: 'a topic or partition that a request names twice',
  },
  {
    request: /^Produce: acks=2/,
    path: /\/(errorCode|baseOffset|logStartOffset)$/,
    here: [0],
    reason: 'Every append waits for a majority, whatever the client asks for.',
    manual: 'every append waits until a majority has synced it',
  },
  {
    request: /^Produce: (a sequence again|a gap in the sequences|an old epoch|no key)/,
    path: /\/(logAppendTimeMs|logStartOffset)$/,
    here: [-1],
    reason: 'Records keep the times of producers; the log start helps only with an error that is never sent.',
  },
  {
    request: /^Fetch/,
    path: /\/abortedTransactions$/,
    here: [{}],
    reason: 'An empty list says the same as none.',
  },
  {
    request: /^Fetch: zstd in a version without it/,
    path: /\/records\/\d+$/,
    reason: 'Such a client could not open the batch that Kafka sends.',
    manual: 'zstd for a fetch below version 10',
  },
  {
    request: /^JoinGroup/,
    path: /^generationId$/,
    reason: 'Generations must not repeat when another node becomes the coordinator.',
    manual: 'generations do not begin at 1',
  },
  {
    request: /^JoinGroup: a session of a second/,
    path: /^(errorCode|memberId)$/,
    reason: 'Tests may use short sessions.',
    manual: 'sessions may be as short as 100 ms',
  },
  {
    request: /^(Heartbeat|SyncGroup): an unknown group/,
    path: /^errorCode$/,
    here: [KafkaError.REBALANCE_IN_PROGRESS],
    reason: 'A new coordinator knows no members. They join again with the ids that they have.',
    manual: 'When that changes, all groups rebalance',
  },
  {
    request: /^OffsetCommit: a member of an unknown group/,
    path: /\/errorCode$/,
    here: [KafkaError.UNKNOWN_MEMBER_ID],
    reason: 'Members are not stored, so their group may well exist. The member joins again.',
    manual: 'a group without members',
  },
  {
    request: /^(DescribeGroups: (after all have left|a group with positions only)|ListGroups: all groups)/,
    path: /^groups\/(team|static)(\/groupState|\/protocolType)?$|^groups\/tool\/protocolType$/,
    reason: 'Only the positions of a group are stored.',
    manual: 'a group without members',
  },
  {
    request: /^DescribeGroups: during a rebalance/,
    path: /\/memberAssignment$/,
    here: [''],
    reason: 'The assignments of the last generation do not count any more.',
    manual: 'during a rebalance',
  },
]
