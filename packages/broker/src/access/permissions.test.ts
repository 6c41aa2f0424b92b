import {
  AccessService,
  BackupService,
  ClusterService,
  ErasureService,
  FlowService,
  GroupService,
  LogService,
  Permission,
  RebuildService,
  ResultService,
  StreamService,
  TopicService,
} from '@millrace/proto'
import { GRANTED_PERMISSIONS, type GrantInfo } from '@millrace/topics'
import { describe, expect, test } from 'vitest'
import { needOf, topicIn } from './needs.ts'
import { ANY, isGranted, NO_TARGET } from './permissions.ts'

const { APPEND, READ, CONSUME, MANAGE, MONITOR, ADMINISTER, KNOW_TOPIC, KNOWN, NODE, JOIN } = Permission
const SERVICES = [
  AccessService,
  BackupService,
  RebuildService,
  ClusterService,
  GroupService,
  LogService,
  StreamService,
  TopicService,
  ResultService,
  ErasureService,
  FlowService,
]
const METHODS = SERVICES.flatMap(({ methods }) => methods)
const PER_TOPIC: readonly Permission[] = [APPEND, READ, CONSUME, MANAGE, KNOW_TOPIC]

test.each(METHODS.map(method => [`${method.parent.name}.${method.name}`, method] as const))(
  '%s declares what it needs, and names its topic',
  (_, method) => {
    const need = needOf(method)
    expect(Object.values(Permission)).toContain(need)
    expect(need).not.toBe(Permission.UNSPECIFIED)
    const request = { topic: 'by-topic', name: 'by-name' }
    // AppendToStreams carries calls of AppendToStream, which name the topics.
    const carried = method === StreamService.method.appendToStreams ? StreamService.method.appendToStream : method
    expect(needOf(carried)).toBe(need)
    const topic = topicIn(carried, request as never)
    if (PER_TOPIC.includes(need)) expect(topic).toMatch(/^by-/)
  },
)

test('a method without a declaration is not served', () => {
  const bare = { ...METHODS[0]!, proto: { ...METHODS[0]!.proto, options: undefined } }
  expect(() => needOf(bare as never)).toThrow('does not declare what it needs')
})

describe('grants', () => {
  const grants: GrantInfo[] = [
    { permission: 'append', topics: 'orders.*' },
    { permission: 'read', topics: 'orders' },
  ]
  test.each([
    [APPEND, 'orders.eu', true],
    [APPEND, 'orders.', true],
    [APPEND, 'orders', false],
    [APPEND, 'ordersX', false],
    [APPEND, '', false],
    [READ, 'orders', true],
    [READ, 'orders.eu', false],
    [READ, 'Orders', false],
    [KNOW_TOPIC, 'orders', true],
    [KNOW_TOPIC, 'orders.eu', true],
    [KNOW_TOPIC, 'billing', false],
    [KNOWN, '', true],
    [MANAGE, 'orders', false],
    [MONITOR, '', false],
    [ADMINISTER, '', false],
    [NODE, '', false],
  ])('%s %s: %s', (need, topic, expected) => expect(isGranted(grants, need, { topic, group: '' })).toBe(expected))

  const oneGroup: GrantInfo[] = [{ permission: 'consume', topics: 'orders/billing' }]
  test.each([
    [oneGroup, CONSUME, 'orders', 'billing', true],
    [oneGroup, CONSUME, 'orders', 'billing-2', false],
    [oneGroup, CONSUME, 'orders', '', false],
    [oneGroup, CONSUME, 'returns', 'billing', false],
    [oneGroup, KNOW_TOPIC, 'orders', '', true],
    [oneGroup, KNOW_TOPIC, 'orders', 'billing', true],
    [oneGroup, KNOW_TOPIC, 'orders', 'mail', false],
    [oneGroup, KNOW_TOPIC, 'returns', '', false],
    [oneGroup, MANAGE, 'orders', 'billing', false],
    [[{ permission: 'consume', topics: 'orders' }], CONSUME, 'orders', 'mail', true],
    [[{ permission: 'read', topics: 'orders' }], KNOW_TOPIC, 'orders', 'mail', true],
    [[{ permission: 'consume', topics: 'orders.*/bill*' }], CONSUME, 'orders.eu', 'billing', true],
    [[{ permission: 'consume', topics: 'orders.*/bill*' }], CONSUME, 'orders.eu', 'mail', false],
    [[{ permission: 'consume', topics: '*/billing' }], CONSUME, 'any', 'billing', true],
  ] satisfies [GrantInfo[], Permission, string, string, boolean][])(
    'of %j for %s of %s as group "%s": %s',
    (given, need, topic, group, expected) => expect(isGranted(given, need, { topic, group })).toBe(expected),
  )

  test('administrators may do all but what nodes do', () => {
    const all: GrantInfo[] = [{ permission: 'administer', topics: '' }]
    for (const need of [...PER_TOPIC, MONITOR, ADMINISTER, KNOWN])
      expect(isGranted(all, need, { topic: 'any', group: 'any' })).toBe(true)
    for (const need of [NODE, JOIN]) expect(isGranted(all, need, NO_TARGET)).toBe(false)
  })

  test('an identity without grants is known, and nothing else', () => {
    expect(isGranted([], KNOWN, NO_TARGET)).toBe(true)
    for (const need of [...PER_TOPIC, MONITOR, ADMINISTER])
      expect(isGranted([], need, { topic: 'any', group: '' })).toBe(false)
  })
})

test.each([
  ['chats/*', 'chats', 'a/b', true],
  ['chats/*', 'chats2', 'a', false],
  ['chats.*/*', 'chats.eu', 'a', true],
  ['chats/user-7/*', 'chats', 'user-7/a', true],
  ['chats/user-7/*', 'chats', 'user-7', false],
  ['chats/user-7/*', 'chats', 'user-70/a', false],
  ['chats/user-7/*', 'chats', ANY, false],
  ['chats/user-7', 'chats', 'user-7', true],
  ['chats/user-7', 'chats', 'user-7/a', false],
])('stream:%s and, of topic %s, the stream %j: %s', (topics, topic, stream, expected) => {
  for (const need of [READ, APPEND])
    expect(isGranted([{ permission: 'stream', topics }], need, { topic, group: '', stream })).toBe(expected)
})

test('a permission for streams opens nothing of their topic', () => {
  const grants: GrantInfo[] = [{ permission: 'stream', topics: '*/*' }]
  for (const topic of ['chats', ANY])
    for (const group of ['', 'billing'])
      expect(PER_TOPIC.filter(need => isGranted(grants, need, { topic, group }))).toEqual([])
})

test('read and append include the streams of their topic, each for its own direction', () => {
  const target = { topic: 'chats', group: '', stream: 'a' }
  const may = (permission: GrantInfo['permission']): Permission[] =>
    [READ, APPEND].filter(need => isGranted([{ permission, topics: 'chats' }], need, target))
  expect([may('read'), may('append'), may('consume'), may('manage')]).toEqual([[READ], [APPEND], [], []])
})

test('backup allows nothing but backups, which otherwise only administer allows', () => {
  const target = { topic: 'orders', group: '' }
  const allowed = Object.values(Permission).filter(need =>
    isGranted([{ permission: 'backup', topics: '' }], need, target),
  )
  expect(allowed).toEqual([Permission.BACKUP, KNOWN, Permission.KNOWN_OR_SIGNED])
  const allowing = GRANTED_PERMISSIONS.filter(permission =>
    isGranted([{ permission, topics: '*' }], Permission.BACKUP, target),
  )
  expect(allowing).toEqual(['backup', 'administer'])
})
