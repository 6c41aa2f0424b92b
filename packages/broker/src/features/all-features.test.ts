import { FlowService, GroupService, LogService, ResultService } from '@millrace/proto'
import { encodeRecordSet } from '@millrace/record'
import { reconcileGroups, reconcileResults, reconcileSchedules } from '@millrace/topics/offline'
import { expect, test } from 'vitest'
import { CALLS } from '../calls/call-table.ts'
import { CORE_LIMITS } from '../core/calls/core-limits.ts'
import type { BrokerContext } from '../core/cluster/broker-context.ts'
import { countReads } from '../core/read/open-reads.ts'
import { JobNode } from '../testing/job-node.ts'
import { METHODS } from '../testing/large-requests.ts'
import { startMemoryNodes } from '../testing/memory-nodes.ts'
import { FEATURES, FEATURES_BY_NAME, restoreRules } from './all-features.ts'

/** Each answer about bytes and restores, under a name such as `groups.logBytes.entries`. */
const ANSWERS = Object.entries(FEATURES_BY_NAME).flatMap(([name, { memoryBytes, logBytes, restore }]) =>
  Object.entries({ memoryBytes, logBytes, restore }).flatMap(([member, answer]): [string, unknown][] =>
    typeof answer === 'object'
      ? Object.entries(answer).map(([kind, measure]) => [`${name}.${member}.${kind}`, measure])
      : [[`${name}.${member}`, answer]],
  ),
)

test('every unary method has a row, and no feature replaces the row of another', () => {
  const unary = METHODS.filter(method => method.methodKind === 'unary' && method !== LogService.method.append)
  expect(Array.from(CALLS.keys(), String).sort()).toEqual(unary.map(String).sort())
  for (const row of FEATURES.flatMap(({ calls }) => calls)) expect(CALLS.get(row.method)).toBe(row)
})

test('no limit is declared twice', () => {
  const all = [CORE_LIMITS, ...FEATURES.map(({ requestLimits }) => requestLimits)]
  const fields = all.flatMap(({ lists, longTexts }) => [...Object.keys(lists), ...Object.keys(longTexts)])
  expect(fields).toEqual([...new Set(fields)])
})

test('a restore writes the entries of features in the same order as earlier versions', () => {
  expect(restoreRules()).toEqual([reconcileGroups, reconcileResults, reconcileSchedules])
})

function measured(context: BrokerContext): Record<string, number> {
  const measures = ANSWERS.filter(([name, answer]) => name.includes('logBytes.') && typeof answer === 'function')
  const inLogs = measures.map(([name, measure]) => [name, (measure as (of: BrokerContext) => number)(context)])
  return Object.fromEntries([...inLogs, ...context.topics.memory.measure()])
}

test('every measure is zero on an empty node, and grows when its feature is used', async () => {
  await using served = (await startMemoryNodes(1))[0]!
  const { context } = served
  const node = new JobNode(served)
  await node.createTopics('orders', 'paid', 'reports')
  // The console has noted the calls.
  expect(new Set(Object.values({ ...measured(context), console: 0 }))).toEqual(new Set([0]))

  await node.call('POST', '', { name: 'chats', partitions: 1, keys: true })
  await context.features.streams.create(await context.features.streams.find('chats', 'a'), {})
  await node.call('POST', '/chats/erase?key=b')
  await node.call('POST', '/reports/records?id=empty&after=orders/work:0', 'report')
  await node.call('POST', '/reports/records?id=cancelled&after=orders/work:1', 'report')
  await context.call(FlowService.method.endFlow, { topic: 'reports', id: 'cancelled', cancelJobs: true })
  await node.call('POST', '/orders/records?id=once', 'job')
  await node.doJob('orders')
  const recordSet = encodeRecordSet([{ value: 'x', createTime: 1 }]).bytes
  await context.call(ResultService.method.appendAll, { topic: 'paid', recordSet })
  using _read = countReads(context, 1)
  const { host } = context.topics.partition('paid', 0)!.groups
  await context.call(GroupService.method.createGroup, { topic: 'paid', group: 'work' })
  const group = context.topics.consumers.find(context.topics.describe('paid').id, 'work')!
  host.join(group, { member: 1, credit: { left: 0 }, send: () => undefined, end: () => undefined }, 0, [])
  node.holdTransfers()
  await node.newResult('orders', 'paid')
  await node.call('POST', '/reports/records?id=import&after=orders/work:2', 'report')
  await node.call('POST', '/orders/records?partOf=reports/import', 'job')
  await node.call('POST', '/orders/records?id=reminder&delayMs=3600000', 'later')
  // A quarter of a million further records would do this.
  host.state(group.id)!.past.deferred.push(0, 0)
  context.features.console.history.add(0, [{ series: 'topic/orders/appended', value: 1 }])
  await expect.poll(() => Object.entries(measured(context)).filter(([, bytes]) => !(bytes > 0))).toEqual([])
})
