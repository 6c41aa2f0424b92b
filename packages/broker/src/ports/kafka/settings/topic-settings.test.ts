import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ClusterLevel } from '@millrace/topics/partitions'
import { expect, test } from 'vitest'
import { KNOWN_SETTINGS } from './known-settings.ts'
import { changesAtLevel, changesOf, describedSettings } from './topic-settings.ts'

const TOPIC = { replication: 3, retentionMs: 0, retentionBytes: 500 }

function changes(setting: string, replication = 3) {
  const [name = '', value = ''] = setting.split('=')
  return changesOf('orders', { replication }, [{ name, value }])
}

test.each(['retention', 'constructor', '__proto__', 'toString'])('a setting named %s is not known', name => {
  expect(() => changes(`${name}=1`)).toThrow(`topic orders: ${name} is not known`)
})

test.each([
  'cleanup.policy= delete',
  'min.insync.replicas=2',
  'max.message.bytes=1048588',
  'message.timestamp.type=CreateTime',
  'message.timestamp.after.max.ms=3600000',
  'message.timestamp.difference.max.ms=9223372036854775807',
  'unclean.leader.election.enable=FALSE',
  'leader.replication.throttled.replicas=',
  'segment.bytes=52428800',
  'flush.messages=9223372036854775807',
  'min.cleanable.dirty.ratio=0.01',
  'max.compaction.lag.ms=1000',
])('%s is accepted, and changes nothing', setting => {
  expect(changes(setting)).toEqual({})
})

test.each([
  'retention.ms=0',
  'retention.ms=-2',
  'retention.ms=1h',
  'retention.bytes=0',
  'cleanup.policy=compact,other',
  'cleanup.policy=',
  'min.insync.replicas=0',
  'min.insync.replicas=3',
  'max.message.bytes=1000',
  'max.message.bytes=2000000',
  'compression.type=gzip',
  'message.timestamp.type=LogAppendTime',
  'message.timestamp.before.max.ms=1000',
  'message.timestamp.difference.max.ms=1000',
  'unclean.leader.election.enable=true',
  'remote.storage.enable=true',
  'segment.bytes=large',
  'segment.bytes=2147483648',
  'preallocate=yes',
  'min.cleanable.dirty.ratio=2',
])('%s is refused by name', setting => {
  expect(() => changes(setting)).toThrow(`topic orders: ${setting} is refused: `)
})

test('min.insync.replicas holds up to the majority of the replicas', () => {
  expect(changes('min.insync.replicas=3', 5)).toEqual({})
  expect(() => changes('min.insync.replicas=2', 1)).toThrow('which is 1 of 1')
  expect(describedSettings(TOPIC, ['min.insync.replicas'])).toMatchObject([{ value: '2' }])
})

test.each([
  ['retention.ms=1', { retentionMs: 1n }],
  ['retention.ms=-1', { retentionMs: 0n }],
  ['retention.ms=9223372036854775807', { retentionMs: 0n }],
  ['retention.bytes= +500', { retentionBytes: 500n }],
  ['retention.bytes=-2', { retentionBytes: 0n }],
  ['cleanup.policy=compact', { cleanupPolicy: 'compact' }],
  ['cleanup.policy=compact,delete', { cleanupPolicy: 'compact,delete' }],
  ['cleanup.policy=delete, compact', { cleanupPolicy: 'compact,delete' }],
])('%s changes the topic', (setting, expected) => {
  expect(changes(setting)).toEqual(expected)
})

test('a deadline for compaction is refused where the topic is compacted afterwards', () => {
  const deadline = { name: 'max.compaction.lag.ms', value: '1000' }
  const policy = (value: string) => ({ name: 'cleanup.policy', value })
  const compacted = { ...TOPIC, cleanupPolicy: 'compact' } as const
  expect(() => changesOf('a', TOPIC, [deadline, policy('compact')])).toThrow('max.compaction.lag.ms=1000 is refused')
  expect(() => changesOf('a', compacted, [deadline])).toThrow('max.compaction.lag.ms=1000 is refused')
  expect(changesOf('a', compacted, [deadline, policy('delete')])).toEqual({ cleanupPolicy: 'delete' })
  expect(changesOf('a', compacted, [{ ...deadline, value: '9223372036854775807' }])).toEqual({})
})

test('what is shown can be set again', () => {
  expect(changesOf('copy', TOPIC, describedSettings(TOPIC, []))).toEqual({
    retentionMs: 0n,
    retentionBytes: 500n,
    tombstoneRetentionMs: 86_400_000n,
    compactionLagMs: 0n,
  })
})

test('compact starts compaction from its feature level on, and is accepted without it before', () => {
  const changes = { cleanupPolicy: 'compact', compactionLagMs: 5n } as const
  expect(changesAtLevel('a', changes, new ClusterLevel(() => 18))).toEqual({ cleanupPolicy: 'compact' })
  expect(changesAtLevel('a', changes, new ClusterLevel(() => 19))).toEqual({ ...changes, keep: 'latest' })
})

test('the manual names every setting', () => {
  const page = readFileSync(join(import.meta.dirname, '../../../../../../docs/concepts/from-kafka.md'), 'utf8')
  expect([...KNOWN_SETTINGS.keys()].filter(name => !page.includes(`\`${name}\``))).toEqual([])
})
