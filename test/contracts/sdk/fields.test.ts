/**
 * Everything that shows a topic, consumer group, identity or node has all of its settings: each row of their tables is
 * looked for over HTTP, in the SDK, in what the command prints, in messages and in the reference.
 */
import { readFileSync } from 'node:fs'
import { PassThrough } from 'node:stream'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect } from '@millrace/client'
import {
  type defaultsOf,
  type Field,
  GROUP_FIELDS,
  GROUP_MEANINGS,
  IDENTITY_LIMITS,
  LIMIT_MEANINGS,
  NODE_FIELDS,
  NODE_MEANINGS,
  TOPIC_FIELDS,
  TOPIC_MEANINGS,
  type TopicSettings,
} from '@millrace/record'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runProgram } from '../../../packages/cli/src/program.ts'
import { formatQuantity } from '../../../packages/cli/src/terminal/quantities.ts'
import { streamTerminal } from '../../../packages/cli/src/terminal/terminal.ts'

let broker: Broker
let client: Client
beforeAll(async () => {
  broker = await startBroker({ topics: { jobs: { retention: 'consumed' } } })
  client = connect(broker)
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

/** What the command prints on both streams. */
async function millrace(...args: string[]): Promise<string> {
  const output = new PassThrough()
  const where = args.includes('--url') ? [] : ['--url', broker.url]
  await runProgram([...args, ...where], streamTerminal(output as unknown as NodeJS.WriteStream, output))
  return String(output.read())
}

async function get(path: string): Promise<Record<string, unknown>> {
  return (await (await fetch(`${broker.url}/v1/topics${path}`)).json()) as Record<string, unknown>
}

/** As people read the value of a field. */
function written({ kind }: Field, value: unknown): string {
  return kind === 'choice' || kind === 'text' ? String(value) : formatQuantity(kind, Number(value))
}

function readReference(page: string): string {
  return readFileSync(new URL(`../../../docs/reference/${page}.md`, import.meta.url), 'utf8')
}

function expectInReference(name: string, field: Field, meaning: string): void {
  const fallback = field.fallback === undefined ? 'none' : written(field, field.fallback)
  const sentence = `${meaning.charAt(0).toUpperCase()}${meaning.slice(1)}.`
  expect(readReference('settings')).toContain(`| \`${name}\` | ${fallback} | ${sentence} |`)
  // `paused` has commands of its own.
  if (name !== 'paused') expect(readReference('cli')).toContain(meaning)
}

describe('settings of a topic', () => {
  const limits = { partitions: 5, replication: 1, retentionMs: 7_200_000, retentionBytes: 3_145_728 }
  const keyed = { keys: true, cleanupPolicy: 'compact,delete', keep: 'latest' } as const
  const times = { tombstoneRetentionMs: 10_800_000, compactionLagMs: 300_000, eraseWithinMs: 600_000 }
  const samples: Required<TopicSettings> = { ...limits, ...keyed, ...times, retention: 'consumed' }
  beforeAll(() => client.topics.create('limited', { ...limits, ...keyed, ...times }))

  test.each(Object.entries(TOPIC_FIELDS))('%s', async (name, field) => {
    const topic = name === 'retention' ? 'jobs' : 'limited'
    const value = samples[name as keyof TopicSettings]
    const described = { [name]: value }
    expect(await get(`/${topic}`)).toMatchObject({ config: described })
    expect((await get('')).topics).toContainEqual(
      expect.objectContaining({ name: topic, config: expect.objectContaining(described) }),
    )
    expect((await client.topics.describe(topic)).config).toMatchObject(described)
    expect(JSON.parse(await millrace('topics', 'describe', topic, '--json'))).toMatchObject({ config: described })
    expect(JSON.parse(await millrace('topics', 'list', '--json'))).toContainEqual(
      expect.objectContaining({ name: topic, config: expect.objectContaining(described) }),
    )
    const [summary = ''] = (await millrace('topics', 'describe', topic)).split('\n')
    expect(summary.replace('3.0 MiB', '3MiB')).toMatch(new RegExp(`\\b${written(field, value)}\\b`))
    // The table has no columns for the times of compaction.
    if (!(name in times))
      expect(await millrace('topics', 'list')).toMatch(new RegExp(`^${topic} .*\\b${written(field, value)}\\b`, 'm'))
    await expect(client.topics.create(topic, { partitions: 9 })).rejects.toThrow(
      new RegExp(`exists with another configuration: .*\\b${value}\\b`),
    )
    expectInReference(name, field, TOPIC_MEANINGS[name as keyof TopicSettings])
  })

  test('keys and cleanupPolicy are set and ended by the command, the SDK and HTTP', async () => {
    const configOf = async (): Promise<object> => (await client.topics.describe('state')).config
    const patch = (body: object): Promise<Response> =>
      fetch(`${broker.url}/v1/topics/state`, {
        method: 'PATCH',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body),
      })
    const plain = { partitions: 1, replication: 1, retentionMs: 0, retentionBytes: 0 }
    const on = { keys: true, cleanupPolicy: 'compact' } as const
    const off = { keys: false, cleanupPolicy: 'delete' } as const
    await millrace('topics', 'create', 'state', '--partitions', '1', '--keys', '--cleanup-policy', 'compact')
    await millrace('topics', 'alter', 'state', '--replication', '1')
    expect(await configOf()).toEqual({ ...plain, ...on })
    await millrace('topics', 'alter', 'state', '--no-keys', '--cleanup-policy', 'delete')
    expect(await configOf()).toEqual(plain)
    expect((await client.topics.alter('state', on)).config).toEqual({ ...plain, ...on })
    expect((await client.topics.alter('state', off)).config).toEqual(plain)
    expect(await (await patch(on)).json()).toMatchObject({ config: { ...plain, ...on } })
    for (const wrong of [{ keys: 'yes' }, { cleanupPolicy: 'shrink' }, { partitions: 2 }, { retention: 'consumed' }])
      expect((await patch(wrong)).status).toBe(400)
    await patch(off)
    expect((await get('/state')).config).toEqual(plain)
  })

  test('the command says that a topic with cleanupPolicy compact grows', async () => {
    await client.topics.create('schemas', { partitions: 1, cleanupPolicy: 'compact' })
    const described = await millrace('topics', 'describe', 'schemas')
    expect(described).toContain('every record is kept (not in effect: no limit of age)')
    expect(described).toMatch(/^schemas grows without limit/m)
    expect(await millrace('cluster', 'status')).toMatch(/^schemas grows without limit/m)
    expect(await millrace('topics', 'list')).toMatch(/^schemas +1 +1 +none +0 +false +compact +all$/m)
  })
})

describe('settings of a consumer group', () => {
  const samples: ReturnType<typeof defaultsOf<typeof GROUP_FIELDS>> = {
    order: 'none',
    attemptsMax: 7,
    backoffMinMs: 2_000,
    backoffMaxMs: 60_000,
    deathsMax: 5,
    ratePerSecond: 250,
    keyConcurrency: 4,
    keyRatePerSecond: 25,
    passParked: true,
    paused: true,
  }
  beforeAll(async () => {
    await client.topics.ensure('work')
    const { paused, ...options } = samples
    await client.groups.ensure('work', 'billing', options)
    await client.groups.alter('work', 'billing', { paused })
  })

  test.each(Object.entries(GROUP_FIELDS))('%s', async (name, field) => {
    const value = samples[name as keyof typeof GROUP_FIELDS]
    const described = expect.objectContaining({ group: 'billing', [name]: value })
    expect(await get('/work/groups/billing')).toEqual(described)
    expect((await get('/work/groups')).groups).toEqual([described])
    expect(await client.groups.describe('work', 'billing')).toEqual(described)
    expect(JSON.parse(await millrace('groups', 'describe', 'work', 'billing', '--json'))).toEqual(described)
    expect(JSON.parse(await millrace('groups', 'list', 'work', '--json'))).toEqual([described])
    const [, row] = (await millrace('groups', 'describe', 'work', 'billing')).split('\n')
    const words: Record<string, string> = { paused: 'paused', passParked: 'keys pass parked records' }
    expect(row).toMatch(new RegExp(`\\b${words[name] ?? written(field, value)}\\b`))
    expectInReference(name, field, GROUP_MEANINGS[name as keyof typeof GROUP_FIELDS])
  })
})

describe('limits of an identity', () => {
  const samples = { bytesPerSecond: 3_145_728, requestsPerSecond: 11, connections: 12, reads: 13 }
  let secure: Broker
  let made: string
  const tokens = (...args: string[]) => millrace('tokens', ...args, '--url', secure.url, '--token', secure.adminToken!)
  beforeAll(async () => {
    secure = await startBroker({ settings: { 'auth.enabled': true } })
    const options = [
      '--bytes-per-second',
      '3MiB',
      '--requests-per-second',
      '11',
      '--connections',
      '12',
      '--reads',
      '13',
    ]
    made = await tokens('create', 'billing', '--allow', 'monitor', ...options, '--json')
  })
  afterAll(() => secure.close())

  test.each(Object.entries(IDENTITY_LIMITS))('%s', async (name, field) => {
    const limit = name as keyof typeof IDENTITY_LIMITS
    const described = expect.objectContaining({ limits: expect.objectContaining({ [name]: samples[limit] }) })
    expect(JSON.parse(made)).toEqual(described)
    expect(JSON.parse(await tokens('list', '--json'))).toContainEqual(described)
    expect((await tokens('list')).replace('3.0 MiB', '3MiB')).toMatch(
      new RegExp(`^billing .*\\b${written(field, samples[limit])}\\b`, 'm'),
    )
    expect(readReference('cli')).toContain(`create: ${LIMIT_MEANINGS[limit]}`)
  })
})

describe('settings of a node', () => {
  beforeAll(() => millrace('cluster', 'update-node', '1', '--rack', 'west'))

  test.each(Object.entries(NODE_FIELDS))('%s', async (name, field) => {
    const samples = { clientUrl: broker.url, peerAddress: expect.any(String), rack: 'west', drained: false }
    const described = expect.objectContaining({ [name]: samples[name as keyof typeof NODE_FIELDS] })
    const { cluster } = (await (await fetch(`${broker.url}/v1/cluster`)).json()) as { cluster: { nodes: unknown } }
    expect(cluster.nodes).toEqual([described])
    expect(JSON.parse(await millrace('cluster', 'status', '--json')).nodes).toEqual([described])
    const meaning = NODE_MEANINGS[name as keyof typeof NODE_FIELDS]
    if (field.kind === 'text') expect(readReference('cli')).toContain(`update-node: ${meaning}`)
  })

  test('the status shows racks', async () => {
    expect(await millrace('cluster', 'status')).toMatch(/^ +1 .* west$/m)
  })
})
