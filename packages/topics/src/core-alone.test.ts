/** Runs catalogue, partitions and snapshots on three nodes. This file and its imports use nothing from `features/`. */
import { MemoryLogStore, MemorySnapshotStores } from '@millrace/log-store/memory'
import { birthBallot, birthRecord, createNode } from '@millrace/raft-node'
import { createMemoryNetwork } from '@millrace/raft-node/memory'
import { crc32, FrameKind, framePayload, MillraceError } from '@millrace/record'
import { expect, test, vi } from 'vitest'
import { ClusterLevel } from './base/cluster-level.ts'
import { resolveConfig } from './base/topic-config.ts'
import { configurationOf } from './catalogue/catalogue-founding.ts'
import { CatalogueMachine } from './catalogue/catalogue-machine.ts'
import { CatalogueProposals } from './catalogue/catalogue-proposals.ts'
import { WantedReplicas } from './catalogue/wanted-replicas.ts'
import { MemoryStateStore } from './checkpoints/memory-state-store.ts'
import { Admission } from './partition/admission.ts'
import { CoreMachine } from './partition/core-machine.ts'
import { CoreReplica, type ReplicaWithCore } from './partition/core-replica.ts'
import type { FeatureState } from './partition/feature-state.ts'
import type { Appended } from './partition/partition.ts'
import { producerKey } from './partition/producer-table.ts'
import { NoticedGroups } from './replicas/noticed-groups.ts'
import type { ReplicaFactory } from './replicas/replica-opener.ts'
import { ReplicaSet } from './replicas/replica-set.ts'
import { pausingClock } from './testing/pausing-clock.ts'

const NO_FEATURES: FeatureState = {
  parts: {},
  beforeEntry() {},
  applyRecords() {},
  applyEntry: () => undefined,
  applyLogStart() {},
  producersLost() {},
  contentOf: ({ kind }) => (kind === FrameKind.records ? 'data' : 'control'),
  otherBytesFrom: () => 0,
  mayTrim: true,
  needsTrim: () => false,
  keepFromIndex: Number.POSITIVE_INFINITY,
}

const CORE: ReplicaFactory<ReplicaWithCore> = {
  newMachine: options => new CoreMachine(options, () => NO_FEATURES),
  newReplica: (name, machine, handle) => ({ core: new CoreReplica({ ...name, machine, handle, kept: undefined }) }),
  dropFiles: () => Promise.resolve(),
}

const NODES = [1, 2, 3]
const PATIENT = { timeout: 60_000, interval: 10 }
const network = createMemoryNetwork()
const clock = pausingClock()

async function startNode(nodeId: number) {
  const errors: string[] = []
  const log = ({ level, message }: { level: string; message: string }) =>
    void (level === 'error' && errors.push(message))
  const logStore = new MemoryLogStore()
  const stateStore = new MemoryStateStore()
  const snapshots = new MemorySnapshotStores()
  const configuration = configurationOf(NODES.map(id => ({ replica: id, node: id })))
  const base = birthRecord({ clusterId: 'core', group: 0, createIndex: 0, createTimestamp: 0, configuration })
  const catalogueLog = await logStore.create(0, { replicaId: nodeId, base, ballot: birthBallot(1) })
  const timing = { heartbeatMs: 50, electionTimeoutMinMs: 500 }
  const node = await createNode({ nodeId, logStore, transport: network.transport(nodeId), timing, log, clock })
  const onContradiction = () => errors.push('contradiction')
  const stores = {
    node,
    logStore,
    stateStore,
    snapshots,
    clusterId: 'core',
    onContradiction,
    whenCatalogueCurrent: queueMicrotask,
    isNewGroup: () => true,
    remedyFor: () => undefined,
    markUnfit: async () => void errors.push('unfit'),
    log,
  }
  const replicas = new ReplicaSet(stores, clock, await NoticedGroups.open(undefined, log), CORE)
  const catalogue = new CatalogueMachine({
    stateStore,
    stored: undefined,
    snapshotStore: await snapshots.open(0),
    base: catalogueLog.base,
    onApplied: () => queueMicrotask(() => replicas.reconcile(new WantedReplicas(catalogue.state, nodeId, ''))),
    onLeadership: () => undefined,
  })
  const handle = await node.open(0, catalogue)
  return {
    errors,
    handle,
    logStore,
    partitions: () => Array.from(replicas.open(), ({ replica }) => replica.core),
    async [Symbol.asyncDispose]() {
      await replicas.close(new MillraceError('SHUTTING_DOWN', 'the test is over'))
      await node.shutdown()
    },
  }
}

/** Appends one record for each character. */
function append(replica: CoreReplica, text: string, sequence: number): Promise<Appended> {
  const payload = Buffer.from(text)
  const producer = { id: new Uint8Array(16).fill(7), epoch: 0, sequence }
  const batch = { payload, payloadCrc: crc32(payload), codec: 0, count: payload.length, producer } as const
  const admission = new Admission(
    replica,
    [({ batch, producer }) => replica.machine.decide(batch, producer)],
    {},
    { recordsProposed() {} },
  )
  return new Promise((stored, failed) =>
    admission.admit({ sent: batch, batch, producer: producerKey(producer.id), done: { stored, failed } }),
  )
}

async function read(replica: CoreReplica, offset: number): Promise<string[]> {
  const { frames } = await replica.read(offset, 1_000)
  return frames.map(frame => Buffer.from(framePayload(frame)).toString())
}

test('topics, offsets, trims and snapshots work without any feature', async () => {
  await using first = await startNode(1)
  await using second = await startNode(2)
  await vi.waitUntil(() => first.handle.leading, PATIENT)
  const proposals = new CatalogueProposals(first.handle, new ClusterLevel())
  for (const node of NODES)
    await proposals.propose({ type: 'registerNode', node, clientUrl: `http://${node}`, peerAddress: `${node}:7080` })
  const config = resolveConfig({ name: 'orders', config: { partitions: 1, replication: 3 }, ifNotExists: false }, 3)
  await proposals.propose({ type: 'createTopic', name: 'orders', config, ifNotExists: false, nodes: NODES })

  const partitions = () => [...first.partitions(), ...second.partitions()]
  const leader = await vi.waitUntil(() => partitions().find(replica => replica.leading), PATIENT)
  expect(await append(leader, 'abc', 0)).toMatchObject({ baseOffset: 0, count: 3 })
  expect(await append(leader, 'de', 1)).toMatchObject({ baseOffset: 3, count: 2 })
  expect(await append(leader, 'de', 1)).toMatchObject({ baseOffset: 3, duplicate: true })
  expect(await read(leader, 0)).toEqual(['abc', 'de'])

  await leader.startLogAt(3)
  expect(await leader.trimLog()).toMatchObject({ records: 3 })
  await expect(read(leader, 0)).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' })

  // The leader no longer has the beginning of the log, so the third node needs a snapshot.
  await using third = await startNode(3)
  const late = await vi.waitUntil(() => third.partitions()[0], PATIENT)
  await vi.waitFor(async () => expect(await read(late, 3)).toEqual(['de']), PATIENT)
  expect(late.machine.restoredIndex).toBeGreaterThan(1)
  expect(late.handle.log.base.nextOffset).toBe(3)
  await vi.waitFor(() => expect(late.machine.stateHash()).toBe(leader.machine.stateHash()), PATIENT)

  await proposals.propose({ type: 'deleteTopic', name: 'orders' })
  for (const { logStore } of [first, second, third])
    await vi.waitFor(() => expect(logStore.groups().map(({ group }) => group)).toEqual([0]), PATIENT)
  expect([first, second, third].flatMap(({ errors }) => errors)).toEqual([])
})
