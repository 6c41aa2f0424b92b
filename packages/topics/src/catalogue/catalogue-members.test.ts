/** Which data folder belongs to which node: replica ids belong to one folder, which must be admitted first. */
import type { ReplicaPlace } from '@millrace/raft-node'
import { beforeEach, describe, expect, test } from 'vitest'
import { TOPIC_DEFAULTS } from '../base/topic-config.ts'
import { foundingOf } from '../placement/topic-placement.ts'
import type { CatalogueCommand } from './catalogue-command.ts'
import type { CatalogueResult } from './catalogue-result.ts'
import { CatalogueState } from './catalogue-state.ts'
import { desiredMembersByGroup, WantedReplicas } from './wanted-replicas.ts'

const FOUNDED = { replicas: [1, 2, 3].map(node => ({ replica: node, node })), nextReplica: 4 }

let state: CatalogueState
let index: number
beforeEach(() => {
  state = new CatalogueState(undefined, () => undefined)
  index = 1
  for (const node of [1, 2, 3]) register(node)
  create('orders', 3)
})

function run(command: CatalogueCommand): CatalogueResult {
  index += 1
  return state.apply(command, { index, timestamp: index })
}

const register = (node: number) =>
  run({ type: 'registerNode', node, clientUrl: `http://${node}`, peerAddress: `${node}:1` })
const admit = (node: number, replace = true) => run({ type: 'admitNode', node, replace, catalogue: FOUNDED })
const claim = (node: number, folder: string) =>
  run({ type: 'claimNode', node, folder, clientUrl: `http://${node}`, peerAddress: `${node}:1` })
const remove = (node: number) => run({ type: 'removeNode', node, catalogue: FOUNDED })

function create(name: string, replication: number, nodes = [1, 2, 3, 4, 5]): void {
  const config = { ...TOPIC_DEFAULTS, partitions: 2, replication }
  expect(run({ type: 'createTopic', name, config, ifNotExists: false, nodes })).toMatchObject({ created: true })
}

const reason = (result: CatalogueResult): string => (result.type === 'refused' ? result.error.message : result.type)
const replicaOn = (group: number, node: number): number | undefined =>
  desiredMembersByGroup(state)
    .get(group)
    ?.replicas.find(place => place.node === node)?.replica
const nodesOf = (replicas: readonly ReplicaPlace[]) => replicas.map(({ node }) => node).sort((a, b) => a - b)

describe('a lost folder', () => {
  test('is replaced by an admitted one, with new replicas of all groups', () => {
    expect(reason(claim(2, 'a'))).toMatch(/replace-node 2/)
    expect(admit(2)).toEqual({ type: 'admitted' })
    expect(claim(2, 'a')).toEqual({ type: 'claimed', catalogueReplica: 4 })
    expect([0, 1, 2].map(group => replicaOn(group, 2))).toEqual([4, 4, 4])
    expect(claim(2, 'a')).toEqual({ type: 'claimed', catalogueReplica: 4 })
    expect(reason(claim(2, 'b'))).toMatch(/another data folder/)
    admit(2)
    expect(claim(2, 'b')).toEqual({ type: 'claimed', catalogueReplica: 5 })
    expect(reason(claim(2, 'a'))).toMatch(/another data folder/)
    expect([0, 1, 2].map(group => desiredMembersByGroup(state).get(group)?.nextReplica)).toEqual([6, 6, 6])
  })

  test('gets no replicas any more, and neither does a folder whose claim this node has not applied', () => {
    expect(new WantedReplicas(state, 2, '').plans.size).toBe(2)
    expect(new WantedReplicas(state, 2, 'a').plans.size).toBe(0)
    admit(2)
    expect(new WantedReplicas(state, 2, '').plans.size).toBe(2)
    claim(2, 'a')
    expect(new WantedReplicas(state, 2, '').plans.size).toBe(0)
    expect(new WantedReplicas(state, 2, 'a').plans.size).toBe(2)
  })

  test('is replaced by one that joins existing groups, and helps to create later ones', () => {
    admit(2)
    claim(2, 'a')
    create('later', 3)
    const founding = [...new WantedReplicas(state, 2, 'a').plans.values()].map(plan => plan.founding !== undefined)
    expect(founding).toEqual([false, false, true, true])
  })
})

test('a node that was down when a group was created creates its replica from the original members', () => {
  const topic = state.topic('orders')!
  const founding = topic.info.partitions.map(partition => foundingOf(topic, partition))
  admit(2)
  claim(2, 'a')
  expect(new WantedReplicas(state, 3, '').plans.get(1)?.founding).toEqual(founding[0])
  expect(new WantedReplicas(state, 3, '').plans.get(1)?.places).not.toEqual(founding[0])
})

describe('adding and removing nodes', () => {
  test('an added node gets a replica of the catalogue, and replicas of new topics', () => {
    expect(reason(admit(4))).toMatch(/does not belong to the cluster/)
    expect(reason(claim(4, 'a'))).toMatch(/add-node 4/)
    admit(4, false)
    expect(claim(4, 'a')).toEqual({ type: 'claimed', catalogueReplica: 4 })
    expect(reason(admit(4, false))).toMatch(/belongs to the cluster already/)
    create('wide', 4)
    expect(nodesOf(desiredMembersByGroup(state).get(3)!.replicas)).toEqual([1, 2, 3, 4])
  })

  test('a node is removed only if the others can take its replicas, which are spread over them', () => {
    expect(reason(remove(1))).toMatch(/orders has 3 replicas, and without node 1 there are 2 nodes/)
    expect(reason(remove(9))).toMatch(/does not belong to the cluster/)
    for (const node of [4, 5]) {
      admit(node, false)
      claim(node, 'a')
    }
    expect(remove(1)).toEqual({ type: 'removed' })
    expect([0, 1, 2].map(group => nodesOf(desiredMembersByGroup(state).get(group)!.replicas))).toEqual([
      [2, 3, 4, 5],
      [2, 3, 4],
      [2, 3, 5],
    ])
    expect(state.memberNodes()).toEqual([2, 3, 4, 5])
    expect(reason(remove(1))).toMatch(/does not belong to the cluster/)
    create('after', 4, [1, 2, 3, 4, 5])
    expect(nodesOf(desiredMembersByGroup(state).get(3)!.replicas)).toEqual([2, 3, 4, 5])
  })

  test('a removed node takes part until each group has removed its replica, also after a restart', () => {
    admit(4, false)
    claim(4, 'a')
    const old = replicaOn(1, 1)!
    expect(new WantedReplicas(state, 1, '').leaving(1, old)).toBeUndefined()
    remove(1)
    const wanted = new WantedReplicas(state, 1, '')
    expect(wanted.plans.size).toBe(0)
    expect(wanted.leaving(1, old)).toMatchObject({ topic: 'orders', group: 1, replica: old })
    expect(wanted.leaving(7, 1)).toBeUndefined()
    expect(new WantedReplicas(state, 1, 'other').leaving(1, old)).toBeUndefined()
  })

  test('a removed node can only come back as a new one', () => {
    create('single', 1)
    admit(4, false)
    claim(4, 'a')
    remove(4)
    expect(reason(claim(4, 'a'))).toMatch(/add-node 4/)
    admit(4, false)
    expect(claim(4, 'b')).toEqual({ type: 'claimed', catalogueReplica: 5 })
  })

  test('partitions with permanently lost replicas get new ones on added nodes', () => {
    create('single', 1, [1])
    run({ type: 'forgetNodes', nodes: [2, 3] })
    for (const node of [7, 8, 9]) {
      admit(node, false)
      claim(node, 'a')
    }
    const replicas = [1, 2].map(group => desiredMembersByGroup(state).get(group)!.replicas)
    expect(replicas.map(nodesOf)).toEqual([
      [1, 7, 8],
      [1, 7, 8],
    ])
    expect(replicas.map(places => places.slice(1).map(({ replica }) => replica))).toEqual([
      [4, 5],
      [4, 5],
    ])
    expect(nodesOf(desiredMembersByGroup(state).get(3)!.replicas)).toEqual([1])
  })

  test('ids of removed replicas are not used again', () => {
    run({ type: 'forgetNodes', nodes: [3] })
    admit(2)
    claim(2, 'a')
    expect([1, 2].map(group => replicaOn(group, 2))).toEqual([4, 4])
    expect(foundingOf(state.topic('orders')!, state.topic('orders')!.info.partitions[0]!).length).toBe(2)
  })
})

test('after placeReplicas groups belong to the folders of a new cluster, and ids continue to rise', () => {
  admit(2)
  claim(2, 'a')
  for (const node of [4, 5]) {
    admit(node, false)
    claim(node, 'a')
  }
  remove(5)
  const places = [1, 2, 3].map(node => ({ replica: node, node }))
  expect(run({ type: 'placeReplicas', groups: [{ group: 1, replicas: places }] })).toEqual({ type: 'placed' })
  expect(state.members.list()).toEqual([])
  expect(state.members.catalogue).toBeUndefined()
  expect(state.memberNodes()).toEqual([1, 2, 3, 4])
  expect(new WantedReplicas(state, 2, '').plans.get(1)).toMatchObject({ replica: 2, founding: places })
  expect(desiredMembersByGroup(state).get(1)).toEqual({ replicas: places, nextReplica: 5 })
})
