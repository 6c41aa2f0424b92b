/**
 * Measures who may do what on the port for Kafka clients: every request, by identities of each kind. The result is
 * docs/reference/kafka-permission-table.md; `vitest -u` writes it after a change.
 */
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { APIS, type Api, type DraftOf, encodeBatch, KafkaError } from '@millrace/kafka'
import type { ProtocolClient } from '@millrace/kafka/testing'
import { TestProvider } from '@millrace/test-provider'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { assignment, commit, joinAlone, joinRequest, KafkaTeams, subscription } from '../testing/kafka-teams.ts'

const IDENTITIES = {
  nothing: [],
  'one topic': ['append:news', 'read:news', 'consume:news', 'manage:news'],
  'one group': ['consume:news/mail'],
  monitor: ['monitor'],
  everything: ['append:*', 'read:*', 'consume:*', 'manage:*'],
} as const
type Identity = keyof typeof IDENTITIES

/** What a request is about. The caller knows all of it, as if it had guessed well. */
interface Subject {
  readonly name: string
  readonly topicId: string
  readonly groupId: string
  readonly memberId: string
  readonly generationId: number
}

interface Variant<Request = object> {
  /** Tells it from the other variants of its request. */
  readonly label?: string
  readonly since?: number
  readonly until?: number
  readonly request: (subject: Subject) => Request
  /** Set for list requests: returns the name that the response contains if the caller may see the subject. */
  readonly lists?: (subject: Subject) => string
  /** Whether it would make the group, so that a name which is taken has to be refused. */
  readonly claimsName?: boolean
}

type RequestName = Exclude<keyof typeof APIS, 'saslHandshake' | 'saslAuthenticate'>

const records = encodeBatch(0, [{ timestamp: 5, key: null, value: Buffer.of(1), headers: [] }])
const fetched = [{ partition: 0, partitionMaxBytes: 1_000 }]
const committed = (name: string) => [{ name, partitions: [{ partitionIndex: 0, committedOffset: 0 }] }]
const positions = (groupId: string, topics: { name: string; partitionIndexes: number[] }[] | null) => {
  return { groupId, topics, groups: [{ groupId, topics }] }
}

const REQUESTS: { readonly [K in RequestName]: readonly Variant<DraftOf<(typeof APIS)[K]['request']>>[] } = {
  apiVersions: [{ request: () => ({ clientSoftwareName: 'a', clientSoftwareVersion: '1' }) }],
  describeCluster: [{ request: () => ({}) }],
  findCoordinator: [{ request: ({ groupId }) => ({ key: groupId, coordinatorKeys: [groupId] }) }],
  initProducerId: [{ since: 3, request: () => ({ transactionalId: null, producerId: 1, producerEpoch: 0 }) }],
  metadata: [
    { request: ({ name }) => ({ topics: [{ name }] }) },
    { label: 'by id', since: 10, request: ({ topicId }) => ({ topics: [{ name: null, topicId }] }) },
    { label: 'of all topics', since: 1, request: () => ({ topics: null }), lists: ({ name }) => name },
  ],
  produce: [
    {
      request: ({ name }) => ({
        acks: -1,
        timeoutMs: 9_000,
        topicData: [{ name, partitionData: [{ index: 0, records }] }],
      }),
    },
  ],
  fetch: [
    { until: 12, request: ({ name }) => ({ topics: [{ topic: name, partitions: fetched }] }) },
    { label: 'by id', since: 13, request: ({ topicId }) => ({ topics: [{ topicId, partitions: fetched }] }) },
  ],
  listOffsets: [
    { request: ({ name }) => ({ topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] }] }) },
  ],
  deleteRecords: [{ request: ({ name }) => ({ topics: [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }] }) }],
  createTopics: [{ request: ({ name }) => ({ topics: [{ name, numPartitions: 1, replicationFactor: 1 }] }) }],
  deleteTopics: [
    { request: ({ name }) => ({ topics: [{ name }], topicNames: [name] }) },
    { label: 'by id', since: 6, request: ({ topicId }) => ({ topics: [{ name: null, topicId }] }) },
  ],
  createPartitions: [{ request: ({ name }) => ({ topics: [{ name, count: 2 }] }) }],
  describeConfigs: [{ request: ({ name }) => ({ resources: [{ resourceType: 2, resourceName: name }] }) }],
  alterConfigs: [{ request: ({ name }) => ({ resources: [{ resourceType: 2, resourceName: name }] }) }],
  incrementalAlterConfigs: [
    {
      request: ({ name }) => ({
        resources: [{ resourceType: 2, resourceName: name, configs: [{ name: 'retention.ms', value: '-1' }] }],
      }),
    },
  ],
  joinGroup: [
    {
      claimsName: true,
      request: ({ name, groupId }) => joinRequest(groupId, subscription(name), { groupInstanceId: 'first' }),
    },
  ],
  syncGroup: [
    {
      request: ({ name, groupId, memberId, generationId }) => {
        return { groupId, memberId, generationId, assignments: [{ memberId, assignment: assignment(name) }] }
      },
    },
  ],
  heartbeat: [
    {
      request: ({ groupId, memberId, generationId }) => ({ groupId, memberId, generationId, groupInstanceId: 'first' }),
    },
  ],
  leaveGroup: [
    {
      request: ({ groupId, memberId }) => ({
        groupId,
        memberId,
        members: [{ memberId: '', groupInstanceId: 'first' }],
      }),
    },
  ],
  offsetCommit: [
    {
      request: ({ name, groupId, memberId, generationId }) => {
        return { groupId, memberId, generationIdOrMemberEpoch: generationId, topics: committed(name) }
      },
    },
    { label: 'of a tool', claimsName: true, request: ({ name, groupId }) => ({ groupId, topics: committed(name) }) },
  ],
  offsetFetch: [
    { request: ({ name, groupId }) => positions(groupId, [{ name, partitionIndexes: [0] }]) },
    { label: 'of all topics', since: 2, request: ({ groupId }) => positions(groupId, null), lists: ({ name }) => name },
  ],
  offsetDelete: [{ request: ({ name, groupId }) => ({ groupId, topics: committed(name) }) }],
  describeGroups: [{ request: ({ groupId }) => ({ groups: [groupId] }), lists: ({ memberId }) => memberId }],
  listGroups: [{ request: () => ({}), lists: ({ groupId }) => groupId }],
  deleteGroups: [{ request: ({ groupId }) => ({ groupsNames: [groupId] }) }],
}

const ROWS = Object.entries(REQUESTS).flatMap(([key, variants]) => {
  const api: Api = APIS[key as RequestName]
  return variants.map((variant: Variant) => {
    const { label, since = api.versions[0], until = api.versions[1] } = variant
    const versions = Array.from({ length: until - since + 1 }, (_, at) => since + at)
    return { ...variant, api, versions, title: label === undefined ? `\`${api.name}\`` : `\`${api.name}\` ${label}` }
  })
})

let teams: KafkaTeams
let admin: ProtocolClient
let provider: TestProvider
const clients = new Map<Identity, ProtocolClient>()
/** With the same permissions. An account that has none cannot log in. */
const accounts = new Map<Identity, ProtocolClient>()

beforeAll(async () => {
  provider = await TestProvider.start({ lifetimeSeconds: 3600 })
  const granted = Object.entries(IDENTITIES).filter(([, allow]) => allow.length > 0)
  const permissions = granted.map(([sub, allow]) => ({ when: { sub }, allow }))
  const openid = { issuer: provider.issuer, audience: 'millrace', permissions }
  teams = await KafkaTeams.start({ settings: { 'auth.openid': openid } })
  admin = await teams.connect()
  for (const [name, allowed] of Object.entries(IDENTITIES))
    clients.set(name as Identity, await teams.team(name.replace(' ', '-'), ...allowed))
  for (const [sub] of granted) accounts.set(sub as Identity, await teams.connect(provider.token({ sub })))
})
afterAll(() => Promise.all([teams.close(), provider.close()]))

function leave(groupId: string): Promise<unknown> {
  return admin.ask(APIS.leaveGroup, { groupId, members: [{ memberId: '', groupInstanceId: 'first' }] })
}

/** A topic, and a group with a member and a position in it, whatever was there before. */
async function setUp(name: string, groupId: string): Promise<Subject> {
  const describe = async () => (await admin.ask(APIS.metadata, { topics: [{ name }] })).topics[0]!
  if ((await describe()).errorCode !== KafkaError.NONE)
    await teams.topics.createTopic({ name, config: { partitions: 1 } })
  await leave(groupId)
  const member = await joinAlone(admin, groupId, name)
  expect(await commit(admin, member, name)).toBe(KafkaError.NONE)
  return { name, topicId: (await describe()).topicId, ...member }
}

test('every request is in the table', () => {
  const logins = ['saslHandshake', 'saslAuthenticate']
  expect([...Object.keys(REQUESTS), ...logins].toSorted()).toEqual(Object.keys(APIS).toSorted())
  expect(Object.values(REQUESTS).filter(({ length }) => length === 0)).toEqual([])
})

const { TOPIC_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED, CLUSTER_AUTHORIZATION_FAILED } = KafkaError
const REFUSED: readonly number[] = [
  TOPIC_AUTHORIZATION_FAILED,
  GROUP_AUTHORIZATION_FAILED,
  CLUSTER_AUTHORIZATION_FAILED,
]
const NOT_FOUND: readonly number[] = [KafkaError.UNKNOWN_TOPIC_ID, KafkaError.GROUP_ID_NOT_FOUND]
/** What a caller with the permission hears, since the topic exists and the group has a member. */
const ALLOWED: readonly number[] = [
  KafkaError.NONE,
  KafkaError.TOPIC_ALREADY_EXISTS,
  KafkaError.NON_EMPTY_GROUP,
  KafkaError.GROUP_SUBSCRIBED_TO_TOPIC,
]

async function measure(row: (typeof ROWS)[number], client: ProtocolClient, subject: Subject): Promise<string> {
  const text = JSON.stringify(await client.ask(row.api, row.request(subject), row.versions.at(-1)))
  const codes = [...text.matchAll(/"errorCode":(-?\d+)/g)].map(([, code]) => Number(code))
  if (codes.some(code => REFUSED.includes(code))) return 'refused'
  if (codes.some(code => NOT_FOUND.includes(code) || code === KafkaError.UNKNOWN_MEMBER_ID)) return 'hidden'
  expect(
    codes.filter(code => !ALLOWED.includes(code)),
    row.title,
  ).toEqual([])
  return row.lists === undefined || text.includes(`"${row.lists(subject)}"`) ? 'yes' : 'hidden'
}

const SUBJECTS = [
  ['news', 'mail'],
  ['news', 'archive'],
  ['orders', 'payments'],
] as const

async function cellOf(row: (typeof ROWS)[number], client: ProtocolClient): Promise<string> {
  const outcomes: string[] = []
  for (const [name, groupId] of SUBJECTS) {
    const subject = await setUp(name, groupId)
    if (row.label === 'of a tool') await leave(groupId)
    outcomes.push(await measure(row, client, subject))
    if (row.api === APIS.createPartitions && outcomes.at(-1) === 'yes') await teams.topics.deleteTopic({ name })
  }
  return new Set(outcomes).size === 1 ? outcomes[0]! : outcomes.join(', ')
}

test('every request by identities and accounts of each kind', { tags: ['slow'] }, async () => {
  const lines: string[] = []
  for (const row of ROWS) {
    const cells: string[] = []
    for (const [identity, client] of clients) {
      const cell = await cellOf(row, client)
      const account = accounts.get(identity)
      if (account !== undefined) expect(await cellOf(row, account), `${row.title}, an account: ${identity}`).toBe(cell)
      cells.push(cell)
    }
    lines.push(line([row.title, ...cells]))
  }
  await expect(documentOf(lines)).toMatchFileSnapshot(join(import.meta.dirname, DOCUMENT))
})

test('what is closed is answered like what does not exist, in every version', { tags: ['slow'] }, async () => {
  const own = await setUp('news', 'mail')
  const closed = await setUp('merger', 'lawyers')
  // A group of the same name as the one that `one group` may use.
  await leave('mail')
  await teams.groups.deleteGroup({ topic: 'news', group: 'mail' })
  const sameName = await setUp('merger', 'mail')
  const outsiders = [
    ...clients,
    ...Array.from(accounts, ([name, client]) => [`the account ${name}`, client] as const),
  ].filter(([name]) => !name.endsWith('everything'))
  const answers = async (): Promise<Record<string, unknown>> => {
    const found: Record<string, unknown> = {}
    for (const { api, request, versions, title, claimsName = false } of ROWS) {
      const isOfGroup = JSON.stringify(request(closed)).includes(closed.groupId)
      const withOwnTopic =
        isOfGroup && !claimsName ? [closed, sameName].map(group => ({ ...group, name: own.name })) : []
      for (const subject of [closed, sameName, ...withOwnTopic])
        for (const [identity, client] of outsiders)
          for (const version of versions) {
            const asked = `${title} ${version} of ${identity} about ${subject.name}/${subject.groupId}`
            found[asked] = await client.ask(api, request(subject), version)
          }
    }
    return found
  }
  const withMembers = await answers()
  for (const { groupId, memberId, generationId } of [closed, sameName]) {
    expect(await admin.ask(APIS.heartbeat, { groupId, memberId, generationId })).toMatchObject({ errorCode: 0 })
    await leave(groupId)
  }
  const withPositions = await answers()
  await teams.topics.deleteTopic({ name: closed.name })
  const withNothing = await answers()
  for (const found of [withMembers, withPositions]) {
    const differing = Object.keys(found).filter(asked => !isDeepStrictEqual(found[asked], withNothing[asked]))
    const [first = ''] = differing
    expect(found[first], differing.join('\n')).toEqual(withNothing[first])
  }
})

const DOCUMENT = '../../../../docs/reference/kafka-permission-table.md'

function line(cells: readonly string[]): string {
  return `| ${cells.join(' | ')} |`
}

function documentOf(lines: readonly string[]): string {
  const names = Object.keys(IDENTITIES)
  return `# What Kafka clients may do

Measured with \`auth.enabled\`: the answer to every request for identities with these
[permissions](../operate/permissions.md#kafka-clients). \`one topic\` has all four for \`news\`, \`one group\` has
\`consume:news/mail\`, and \`everything\` has all four for \`*\`. An [account](../operate/sign-in.md) with
the same permissions gets the same answers; one that matches no line cannot log in.

Each request is sent about three groups and their topics: \`news/mail\`, \`news/archive\` and \`orders/payments\`. Where the
answers differ, they stand in this order. \`refused\` is \`TOPIC_AUTHORIZATION_FAILED\` or \`GROUP_AUTHORIZATION_FAILED\`;
\`hidden\` means that the answer leaves it out, or calls it unknown.

${[line(['Request', ...names]), line(Array(1 + names.length).fill('---')), ...lines].join('\n')}
`
}
