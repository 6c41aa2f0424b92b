/**
 * The state of a partition at its commit index, which checks read and replicas are compared with. One machine replays the log
 * from its start. A second one is restored from its own state again and again, and has to stay equal to the first.
 */
import { BIRTH_INDEX } from '@millrace/raft-node'
import type { Frame } from '@millrace/record'
import { MemoryStateStore, PartitionMachine, type StateEntry, type StoredState } from '@millrace/topics/partitions'
import { invariant, Violation } from '../../simulation/invariants/violation.ts'
import { checkFlowMemory } from './flow-memory.ts'
import type { World } from './world.ts'

type MachineOptions = ConstructorParameters<typeof PartitionMachine>[0]

/** Entries that an operator has given up. */
export interface LostRange {
  readonly first: number
  readonly last: Parameters<PartitionMachine['passLost']>[0]
  /** Index of the entry that says so. */
  readonly givenUpAt: number
}

/** A machine for which a contradiction is a failure: from feature level 8 on it would go on, and hide the defect. */
export function newMachine(world: World, options: Partial<MachineOptions> & { group: number }): PartitionMachine {
  return new PartitionMachine({
    stateStore: new MemoryStateStore(),
    base: { index: BIRTH_INDEX, nextOffset: 0 },
    onContradiction: ({ part, index, reason }) =>
      world.fail(new Violation('no entry contradicts the state', `${part} at entry ${index}: ${reason}`)),
    ...options,
  })
}

/** @throws Violation naming the entries of the state that differ */
export function assertEqual(one: PartitionMachine, other: PartitionMachine, name: string): void {
  invariant(one.stateHash() === other.stateHash(), name, () => {
    const [ones, others] = [new Set(one.stateEntries().map(textOf)), new Set(other.stateEntries().map(textOf))]
    const different = [...ones.symmetricDifference(others)].sort().slice(0, 4)
    return `Raft group ${one.group} at entry ${one.applied.index}: ${different.join(', ')}`
  })
  checkFlowMemory(one, other)
}

function textOf({ key, value }: StateEntry): string {
  return `${String.fromCharCode(key[0]!)} ${Buffer.from(key).toString('hex', 1)} ${Buffer.from(value).toString('hex')}`
}

const RESTORED_SHARE = 0.02

export class Witness {
  readonly replayed: PartitionMachine
  readonly #world: World
  #restored: PartitionMachine

  constructor(world: World, group: number) {
    this.#world = world
    this.replayed = newMachine(world, { group })
    this.#restored = newMachine(world, { group })
  }

  /** @returns what the proposer of the frame is told */
  apply(frame: Frame): unknown {
    const [result] = this.replayed.apply([frame]) ?? []
    this.#restored.apply([frame])
    // Records leave for another partition only for a moment.
    const isRare = this.replayed.schedules.leaving.size > 1
    if (isRare || this.#world.random.chance(RESTORED_SHARE)) this.#restore()
    return result
  }

  passLost({ last, givenUpAt }: LostRange): void {
    this.replayed.passLost(last, givenUpAt)
    this.#restored.passLost(last, givenUpAt)
  }

  check(): void {
    assertEqual(this.replayed, this.#restored, 'a restored state goes on as one that was replayed')
  }

  #restore(): void {
    this.check()
    const { group, applied } = this.#restored
    const entries = this.#restored.stateEntries().map(({ key, value }) => ({ key, value: Uint8Array.from(value) }))
    const stored: StoredState = { applied, entries: entries.sort((a, b) => Buffer.compare(a.key, b.key)) }
    this.#restored = newMachine(this.#world, { group, stored })
  }
}
