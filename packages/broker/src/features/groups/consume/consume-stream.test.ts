// @module-tag slow
/** A member asks for no more records while it expects some. So room that brings none has to be there again. */

import { PassThrough } from 'node:stream'
import { create, type MessageInitShape } from '@bufbuild/protobuf'
import { ConsumeRequestSchema, type ConsumeResponse, SettledAs } from '@millrace/proto'
import { appendErasure } from '@millrace/topics/testing'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { CallRights } from '../../../access/call-rights.ts'
import { HeldBytes } from '../../../access/held-bytes.ts'
import { type MemoryNode, startMemoryNodes } from '../../../testing/memory-nodes.ts'
import { consumeStream } from './consume-stream.ts'

const until = <T>(holds: () => T) => vi.waitUntil(holds, { timeout: 20_000, interval: 5 })

let nodes: readonly MemoryNode[]
let requests: PassThrough
let responses: AsyncGenerator<ConsumeResponse>

/** Node 1 leads a partition with one record, and has a member without room. */
beforeEach(async () => {
  nodes = await startMemoryNodes(3)
  const { topics, cluster, context, url, stop } = nodes[0]!
  const { topic } = await topics.create({ name: 'jobs', config: { partitions: 1 }, ifNotExists: false })
  await cluster.opened(topic)
  await cluster.lead('jobs', 0, 1)
  await fetch(`${url}/v1/topics/jobs/records`, { method: 'POST', body: 'a' })
  await fetch(`${url}/v1/topics/jobs/groups`, { method: 'POST', body: '{"group":"mail"}' })
  requests = new PassThrough({ objectMode: true })
  const caller = { type: 'anyone', isNode: false } as const
  const access = { address: '', identity: '', caller, held: new HeldBytes(2 ** 28).of('member'), may: () => true }
  const call = { access: access as Partial<CallRights> as CallRights, forwarded: false }
  responses = consumeStream(context, requests, stop.signal, call)
  say({ topic: 'jobs', group: 'mail', member: 1n, joins: [{ partition: 0 }] })
  await hear(({ waiting }) => waiting)
})
afterEach(async () => {
  requests.end()
  await responses.return(undefined)
  await Promise.all(nodes.map(node => node.close()))
})

function say(request: MessageInitShape<typeof ConsumeRequestSchema>): void {
  requests.write(create(ConsumeRequestSchema, request))
}

/** Reads on until such a response comes. Nothing is sent to the member in between. */
async function hear(isWanted: (response: ConsumeResponse) => boolean): Promise<ConsumeResponse> {
  for (;;) {
    const next = await responses.next()
    if (next.done === true) throw new Error('the stream has ended')
    if (isWanted(next.value)) return next.value
  }
}

const hearEvent = (wanted: string) => hear(({ events }) => events.some(({ event }) => event.case === wanted))

/** As the SDK takes it back, to give it to another node. */
async function unusedRoom(): Promise<number | undefined> {
  say({ withdraw: 1 })
  return (await hear(({ withdrawn }) => withdrawn !== undefined)).withdrawn
}

test('room comes back that was planned for records when their partition got another leader', async () => {
  const { cluster } = nodes[0]!
  const { index } = cluster.replica(1, 'jobs', 0)!.handle.log.end
  const release = cluster.holdWrites(1)
  say({ grant: 1 })
  await until(() => cluster.replica(2, 'jobs', 0)!.handle.log.end.index > index)
  await cluster.lead('jobs', 0, 2)
  release()
  await hearEvent('left')
  expect(await unusedRoom()).toBe(1)
})

test('room comes back that was used for records which retention removed before they were sent', async () => {
  const replica = nodes[0]!.cluster.replica(1, 'jobs', 0)!
  const { consumers } = replica.machine
  say({ grant: 1 })
  await until(() => consumers.ids().some(id => consumers.get(id)!.handOuts.size > 0))
  await replica.core.startLogAt(1)
  await hearEvent('handedOut')
  expect(await unusedRoom()).toBe(1)
})

test.for(['trimmed', 'erased'])('a member gets a hand-out only after its %s records have ended', async fate => {
  const { cluster, url } = nodes[0]!
  const replica = cluster.replica(1, 'jobs', 0)!
  const { consumers } = replica.machine
  const held = () => consumers.get(consumers.ids()[0]!)?.handedOut
  await fetch(`${url}/v1/topics/jobs/records?key=ann`, { method: 'POST', body: 'b' })
  say({ grant: 2 })
  await until(() => held() === 2)
  await (fate === 'trimmed' ? replica.core.startLogAt(1) : appendErasure(replica, Buffer.from('ann'), Date.now()))
  const { events } = await hearEvent('handedOut')
  const [handOut] = consumers.get(consumers.ids()[0]!)!.handOuts.values()
  expect(events.at(-1)).toMatchObject({ event: { value: { fence: BigInt(handOut!.fence) } } })
  expect(handOut!.records.offsets()).toEqual([fate === 'trimmed' ? 1 : 0])
})

test('a trimmed record counts as removed, and takes no later record of its key with it', async () => {
  const { cluster, url } = nodes[0]!
  const replica = cluster.replica(1, 'jobs', 0)!
  const state = () => replica.machine.consumers.get(replica.machine.consumers.ids()[0]!)
  for (const body of 'bc') await fetch(`${url}/v1/topics/jobs/records?key=ann`, { method: 'POST', body })
  say({ grant: 3 })
  await until(() => state()?.handedOut === 3)
  const fence = [...state()!.handOuts.keys()].at(-1)!
  await replica.core.startLogAt(2)
  await hearEvent('ended')
  expect(state()!.handOuts.get(fence)?.records.offsets()).toEqual([2])
  expect([state()!.removed, state()!.listed.size]).toEqual([2, 0])
})

test('a partition that cannot commit the end of withheld records leaves the stream', async () => {
  const { cluster } = nodes[0]!
  const replica = cluster.replica(1, 'jobs', 0)!
  const { consumers } = replica.machine
  say({ grant: 1 })
  await until(() => consumers.ids().some(id => consumers.get(id)!.handOuts.size > 0))
  await replica.core.startLogAt(1)
  const releases = [2, 3].map(node => cluster.holdWrites(node))
  const { events } = await hear(({ events }) => events.length > 0)
  for (const release of releases) release()
  expect(events).toMatchObject([{ event: { case: 'left', value: { code: 'LEADER_STARTING' } } }])
})

test('a member that has missed a hand-out does not hear of a later cancel, which would free the key', async () => {
  const { cluster, topics, url } = nodes[0]!
  const { consumers } = cluster.replica(1, 'jobs', 0)!.machine
  const append = (body: string) => fetch(`${url}/v1/topics/jobs/records?key=ann`, { method: 'POST', body })
  await append('running')
  say({ grant: 3 })
  await hearEvent('handedOut')
  await append('missed')
  await until(() => consumers.get(consumers.ids()[0]!)?.handedOut === 3)
  const group = topics.consumers.find(topics.describe('jobs').id, 'mail')!
  await topics.partition('jobs', 0)!.groups.host.cancel(group, 1)
  await cluster.lead('jobs', 0, 2)
  const { events } = await hear(({ events }) => events.length > 0)
  expect(events.map(({ event }) => event.case)).toEqual(['left'])
})

test('room that comes together with a request to give some back is used', async () => {
  say({ grant: 1, withdraw: 1 })
  expect((await hear(({ withdrawn }) => withdrawn !== undefined)).withdrawn).toBe(0)
  await hearEvent('handedOut')
})

test('a member hears again that records wait, if its room went to another partition of the node', async () => {
  const { topics, cluster, url } = nodes[0]!
  const topic = await topics.alter('jobs', { partitions: 2 })
  await until(() => nodes.every(node => node.topics.describe('jobs').partitions.length === 2))
  await cluster.opened(topic)
  await cluster.lead('jobs', 1, 1)
  await fetch(`${url}/v1/topics/jobs/records?partition=1`, { method: 'POST', body: 'b' })
  say({ joins: [{ partition: 1 }] })
  await hear(({ waiting }) => waiting)
  say({ grant: 1 })
  await hear(({ waiting }) => waiting)
})

test('a member that does not read the answers to its settlements is not listened to until it does', async () => {
  const { topics } = nodes[0]!
  const settlement = { fence: 7n, offsets: { runs: [16_384] }, outcome: SettledAs.DONE }
  using settle = vi.spyOn(topics.partition('jobs', 0)!.groups.host, 'settle')
  say({ settlements: Array(40).fill(settlement), ping: 1n })
  await until(() => settle.mock.calls.length > 0)
  await new Promise(resolve => setTimeout(resolve, 200))
  expect(settle.mock.calls.length).toBeLessThan(20)
  await hear(({ pong }) => pong === 1n)
  expect(settle).toHaveBeenCalledTimes(40)
})
