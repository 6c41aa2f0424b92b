/** Real nodes with many groups, in simulated time: disks queue their writes, and processes crash and start again. */
import { MemoryLogStore } from '@millrace/log-store/memory'
import {
  birthGroup,
  createNode,
  type GroupHandle,
  type RaftNode,
  type StateMachine,
  type Transport,
} from '@millrace/raft-node'
import { createMemoryNetwork, type MemoryNetwork } from '@millrace/raft-node/memory'
import { EventQueue } from '../simulation/base/event-queue.ts'
import { inMacrotasks } from '../simulation/base/macrotasks.ts'
import { RandomStream } from '../simulation/base/random-stream.ts'
import { invariant } from '../simulation/invariants/violation.ts'
import { BusyProcess } from './busy-process.ts'
import { QueueingDisk } from './queueing-disk.ts'

interface Process {
  readonly node: RaftNode
  readonly transport: Transport
  readonly clock: BusyProcess
}

/** It stands for the catalogue, and would otherwise be among the last. */
export const URGENT_GROUP = 199

const LOOK_MS = 20

export class ElectionCluster {
  readonly #network: MemoryNetwork
  /** Mean time of a sync, by node. Default: 1 ms. */
  readonly syncMs: Map<number, number> = new Map()
  /** Processor time for a message, and for news about the leader of a group: a broker logs it, and opens or ends streams. */
  messageMs = 0
  leaderNewsMs = 0
  readonly #queue = new EventQueue()
  readonly #random: RandomStream
  /** The nodes of each group. */
  readonly #places: readonly (readonly number[])[]
  readonly #stores = new Map<number, MemoryLogStore>()
  readonly #running = new Map<number, Process>()
  readonly #led = new Set<string>()

  constructor(seed: number, places: readonly (readonly number[])[]) {
    this.#random = new RandomStream(seed, 'election cluster')
    this.#places = places
    this.#network = createMemoryNetwork({
      clock: new BusyProcess(this.#queue),
      randomInt: bound => this.#random.int(bound),
    })
    this.#network.setFaults({ delayMsMax: 1 })
  }

  get groups(): readonly number[] {
    return [...this.#places.keys()]
  }

  get nowMs(): number {
    return this.#queue.nowUs / 1_000
  }

  /** The sum of the terms of all groups: each election adds one. */
  get terms(): number {
    const nodes = [...this.#running.values()].map(({ node }) => node)
    return this.#places.reduce((sum, _, group) => sum + Math.max(...nodes.map(node => node.group(group)?.term ?? 0)), 0)
  }

  /** The replica that accepts proposals. */
  leaderOf(group: number): GroupHandle | undefined {
    for (const { node } of this.#running.values()) if (node.group(group)?.leading) return node.group(group)
    return undefined
  }

  async start(nodeId: number): Promise<void> {
    const clock = new BusyProcess(this.#queue)
    const groups = this.#places.flatMap((nodes, group) => (nodes.includes(nodeId) ? [{ nodes, group }] : []))
    const store = this.#stores.get(nodeId)?.reopen() ?? new MemoryLogStore({ schedule: queueMicrotask })
    if (!this.#stores.has(nodeId))
      for (const founding of groups) await birthGroup(store, { ...founding, clusterId: 'elections', nodeId })
    this.#stores.set(nodeId, store)
    const disk = new QueueingDisk(clock, () => (this.syncMs.get(nodeId) ?? 1) * (0.5 + this.#random.fraction()))
    const transport = clock.connect(this.#network.transport(nodeId), () => this.messageMs)
    const randomInt = (bound: number): number => this.#random.int(bound)
    const urgentGroups = [URGENT_GROUP]
    const node = await createNode({ nodeId, logStore: disk.slowDown(store), transport, clock, randomInt, urgentGroups })
    this.#running.set(nodeId, { node, transport, clock })
    for (const { group } of groups) {
      const handle = await node.open(group, this.#machine(group))
      handle.observe(() => clock.work(this.leaderNewsMs))
    }
  }

  async crash(nodeId: number): Promise<void> {
    const { transport, clock } = this.#running.get(nodeId)!
    this.#running.delete(nodeId)
    clock.crash()
    await transport.close()
  }

  /** Lets time pass until `isOver`, or for `limitMs`. @returns the time that has passed */
  async run(limitMs: number, isOver: () => boolean = () => false): Promise<number> {
    const startMs = this.nowMs
    let lookUs = this.#queue.nowUs
    await inMacrotasks(() => {
      if (this.#queue.runNext(lookUs)) return true
      lookUs += LOOK_MS * 1_000
      return this.nowMs - startMs < limitMs && !isOver()
    })
    for (const { node } of this.#running.values())
      for (const { halted, group } of node.groups().map(handle => handle.status()))
        invariant(halted === undefined, 'replicas do not halt', () => `group ${group}: ${halted}`)
    return this.nowMs - startMs
  }

  /** A second leader of a term throws, which halts its replica. */
  #machine(group: number): StateMachine {
    const applied = { index: 0, term: 0 }
    return {
      applied,
      apply: () => undefined,
      leadership: event => {
        if (event.type !== 'started') return
        const name = `${group}/${event.term}`
        invariant(!this.#led.has(name), 'one leader in a term', () => `group ${group}, term ${event.term}`)
        this.#led.add(name)
      },
      checkpoint: async () => applied,
      close: async () => undefined,
    }
  }
}
