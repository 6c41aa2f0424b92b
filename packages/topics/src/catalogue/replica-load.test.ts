/** New replicas go to nodes that are down or full only where no other node can take them. */
import { FEATURE_LEVEL } from '@millrace/record'
import { beforeEach, expect, test } from 'vitest'
import { TOPIC_DEFAULTS } from '../base/topic-config.ts'
import { type CatalogueCommand, decodeCommand, encodeCommand } from './catalogue-command.ts'
import { CatalogueState } from './catalogue-state.ts'

const catalogue = { replicas: [1, 2, 3, 4, 5].map(node => ({ replica: node, node })), nextReplica: 6 }
const avoided = { down: [3], full: [4] }

let state: CatalogueState

beforeEach(() => {
  state = new CatalogueState(undefined, () => undefined)
  for (const node of [1, 2, 3, 4, 5]) run({ type: 'registerNode', node, clientUrl: '', peerAddress: '' })
  const config = { ...TOPIC_DEFAULTS, partitions: 1, replication: 2 }
  run({ type: 'createTopic', name: 'orders', config, ifNotExists: false, nodes: [1, 2] })
})

function run(command: CatalogueCommand, level = FEATURE_LEVEL): void {
  const result = state.apply(decodeCommand(encodeCommand(command, level)), { index: 1, timestamp: 1 })
  expect(result.type).not.toBe('refused')
}

function setRacks(racks: string): void {
  for (const [at, rack] of [...racks].entries()) run({ type: 'updateNode', node: at + 1, changes: { rack } })
}

const placed = () => state.topic('orders')!.info.partitions[0]!.replicas.map(({ node }) => node)
const raise = (replication: number): CatalogueCommand => {
  return { type: 'alterTopic', name: 'orders', id: 1, changes: { replication }, nodes: [1, 2, 3, 4, 5], avoided }
}

const COMMANDS: readonly CatalogueCommand[] = [
  raise(3),
  { type: 'drainNode', node: 2, undo: false, avoided },
  { type: 'removeNode', node: 2, catalogue, avoided },
]

test.each(COMMANDS)('$type prefers a node that can store, even to another rack', command => {
  setRacks('abcca')
  run(command)
  expect(placed().at(-1)).toBe(5)
})

test.each(COMMANDS)('$type places as earlier versions do, while one of them may apply it', command => {
  run(command, 20)
  expect(placed().at(-1)).toBe(3)
})

test('a full node is used before one that is down', () => {
  run(raise(5))
  expect(placed()).toEqual([1, 2, 5, 4, 3])
})

test('new partitions get as few avoided nodes as possible, and drained ones last', () => {
  run({ type: 'drainNode', node: 2, undo: false })
  const candidates = [1, 2, 3, 4, 5].map(replication => state.nodesFor(replication, avoided).join(''))
  expect(candidates).toEqual(['15', '15', '145', '1345', '12345'])
})

test('among avoided nodes, new partitions get one in a further rack', () => {
  setRacks('abbbc')
  expect(state.nodesFor(3, { full: [3, 4, 5], down: [] })).toEqual([1, 2, 5])
})

test('new partitions are spread over all nodes if all are full', () => {
  expect(state.nodesFor(3, { full: [1, 2, 3, 4, 5], down: [] })).toEqual([1, 2, 3, 4, 5])
})
