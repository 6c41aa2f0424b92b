// @module-tag slow
import { ConsumerOrder, GroupService } from '@millrace/proto'
import { FEATURE_LEVEL } from '@millrace/record'
import { expect, test } from 'vitest'
import type { PeerClients } from '../../core/cluster/node-directory.ts'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'

const { createGroup, alterGroup, deleteGroup } = GroupService.method

test('a group that many ask for at the same time is created by one call', async () => {
  const [node] = await startMemoryNodes(1)
  const { topics, context } = node!
  await topics.create({ name: 'jobs', config: { partitions: 1 }, ifNotExists: false })
  Object.defineProperty(topics, 'consumers', { value: { find: () => undefined, assertSupported: () => undefined } })
  Object.defineProperty(topics, 'catalogue', { value: { leading: false, leaderNode: 3, term: 1 } })
  let calls = 0
  const call = async () => {
    calls++
    await new Promise(resolve => setImmediate(resolve))
    return { created: true }
  }
  Object.defineProperty(context.forwarder, 'run', {
    value: (_node: number, run: (clients: PeerClients) => unknown) => run({ call } as unknown as PeerClients),
  })
  const request = { topic: 'jobs', group: 'billing' }
  const answers = await Promise.all(Array.from({ length: 300 }, () => context.call(createGroup, request)))
  expect([calls, answers.filter(({ created }) => created).length]).toEqual([1, 1])
  await node!.close()
})

test.each([alterGroup, deleteGroup])('$name answers when every node knows of the change', async method => {
  const nodes = await startMemoryNodes(2)
  const [leader, other] = nodes
  const { topic } = await leader!.topics.create({ name: 'jobs', config: { partitions: 1 }, ifNotExists: false })
  const group = { id: 7, name: 'billing', topicId: topic.id, order: 'key' }
  const events: string[] = []
  const changed = async () => {
    events.push('changed')
    return group
  }
  const consumers = { find: () => group, assertSupported: () => undefined, alter: changed, delete: changed }
  Object.defineProperty(leader!.topics, 'consumers', { value: consumers })
  // Otherwise the node's own attempts after its start would call the replacement too.
  await expect.poll(() => other!.topics.hasCaughtUp).toBe(true)
  other!.topics.waitCatalogue = async () => {
    await new Promise(resolve => setImmediate(resolve))
    events.push('caught up')
  }
  await leader!.context.call(method, { topic: 'jobs', group: 'billing' })
  events.push('answered')
  expect(events).toEqual(['changed', 'caught up', 'answered'])
  await Promise.all(nodes.map(node => node.close()))
})

test.each([{ keyConcurrency: 2 }, { keyRatePerSecond: 2 }])(
  '%j is not passed to a leader that may not know it',
  async settings => {
    const nodes = await startMemoryNodes(2, {}, { knownLevel: () => 11 })
    const { topics, context } = nodes[0]!
    await topics.create({ name: 'jobs', config: { partitions: 1 }, ifNotExists: false })
    await expect.poll(() => topics.featureLevel).toBe(11)
    const names = { topic: 'jobs', group: 'billing' }
    const order = ConsumerOrder.NONE
    await context.call(createGroup, {
      ...names,
      options: { order, settings: { keyConcurrency: 0, keyRatePerSecond: 0 } },
    })
    Object.defineProperty(topics, 'catalogue', { value: { leading: false, leaderNode: 3, term: 1 } })
    const refusal = { message: expect.stringContaining(`${Object.keys(settings)[0]} need feature level 12`) }
    await expect(context.call(alterGroup, { ...names, settings })).rejects.toMatchObject(refusal)
    const other = { ...names, group: 'other', options: { order, settings } }
    await expect(context.call(createGroup, other)).rejects.toMatchObject(refusal)
    await Promise.all(nodes.map(node => node.close()))
  },
)

test.each([6, FEATURE_LEVEL])(
  'at level %i a group is paused although its rate is changed at the same time',
  async level => {
    const nodes = await startMemoryNodes(2, {}, { knownLevel: () => level })
    const { topics, context } = nodes[0]!
    const { topic } = await topics.create({ name: 'jobs', config: { partitions: 1 }, ifNotExists: false })
    const names = { topic: 'jobs', group: 'billing' }
    await expect.poll(() => topics.featureLevel).toBe(level)
    await context.call(createGroup, names)
    const changes = [{ paused: true }, { ratePerSecond: 5 }, { backoffMinMs: 5_000 }, { backoffMaxMs: 4_000 }]
    const answers = await Promise.allSettled(changes.map(settings => context.call(alterGroup, { ...names, settings })))
    // The last one is checked against the one before it.
    expect(answers.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'fulfilled', 'rejected'])
    const all = { isPaused: true, ratePerSecond: 5, backoffMinMs: 5_000 }
    expect(topics.consumers.find(topic.id, 'billing')).toMatchObject(all)
    await Promise.all(nodes.map(node => node.close()))
  },
)
