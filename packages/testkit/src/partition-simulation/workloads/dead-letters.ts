/**
 * Compares the records of the second topic with the parkings of the group `workers`. Once faults are over, the operator
 * releases a parked record only after its letter has arrived, so a missing letter keeps the run from ending.
 */
import { FrameKind, FrameRecords } from '@millrace/record'
import { invariant } from '../../simulation/invariants/violation.ts'
import { changeOf } from '../checks/group-checks.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import { OTHER_TOPIC } from '../cluster/sim-process.ts'
import type { Workers } from './workers.ts'
import type { Workload } from './workload.ts'

interface Parking {
  readonly timeMs: number
  /** Whether the record is a tombstone, or had been erased before. */
  readonly mustLackLetter: boolean
  hasLetter: boolean
}

export class DeadLetters implements Workload {
  readonly #cluster: SimCluster
  readonly #group: number
  /** By partition and offset, oldest first. */
  readonly #parkings = new Map<string, Parking[]>()
  /** The parkings that ended in a drop which no operator asked for. */
  readonly #dropped = new Map<Parking, string>()

  constructor(cluster: SimCluster, workers: Workers) {
    this.#cluster = cluster
    this.#group = workers.group.id
    cluster.onCommitted.push(committed => this.#changed(committed))
    cluster.onAnyCommitted.push(committed => committed.partition.topic === OTHER_TOPIC && this.#arrived(committed))
    workers.keepsParked = (partition, offset) => !cluster.world.hasFaults && this.#isOwed(partition, offset)
  }

  unfinished(): string | undefined {
    for (const [{ hasLetter }, name] of this.#dropped)
      if (!hasLetter) return `record ${name} is dropped, and has no letter`
    const sender = this.#cluster.partitions.find(({ state }) => state.results.letters.bytesFor(OTHER_TOPIC) > 0)
    return sender && `${sender.name} keeps a letter in its outbox`
  }

  #isOwed({ number, state }: SimPartition, offset: number): boolean {
    const { hasLetter, mustLackLetter } = this.#parkings.get(`${number}/${offset}`)!.at(-1)!
    return !hasLetter && !mustLackLetter && offset >= Math.max(state.erasures.endOffset, state.fold.end)
  }

  #changed(committed: Committed): void {
    const { partition, frame } = committed
    const { effect } = changeOf(committed, this.#group) ?? {}
    for (const { offsets } of effect?.ended.filter(({ outcome }) => outcome === 'parked') ?? [])
      for (const offset of offsets) {
        const { value } = partition.records[offset]!
        const isErased = offset < partition.state.erasures.erasedBelow(keyOf(partition, offset))
        const parking = { timeMs: frame.header.timestamp, mustLackLetter: value === '' || isErased, hasLetter: false }
        const name = `${partition.number}/${offset}`
        this.#parkings.set(name, [...(this.#parkings.get(name) ?? []), parking])
      }
    for (const offset of effect?.dropped ?? []) {
      const name = `${partition.number}/${offset}`
      this.#dropped.set(this.#parkings.get(name)!.at(-1)!, name)
    }
    if (frame.header.kind !== FrameKind.purge) return
    const { results, erasures } = partition.state
    const hasCopy = [...results.tables.outbox.items.all.values()].some(
      ({ letter }) => letter !== undefined && letter.offset < erasures.erasedBelow(keyOf(partition, letter.offset)),
    )
    invariant(!hasCopy, 'no purge begins while the outbox has an erased letter', () => partition.name)
  }

  #arrived({ frame, records }: Committed): void {
    for (const [i, { key, value }] of records.entries()) {
      const header = new FrameRecords(frame).set.headers(i).find(({ name }) => name === 'millrace-failure')!
      const { partition, offset, time } = JSON.parse(Buffer.from(header.value).toString())
      const name = `${partition}/${offset}`
      const job = this.#cluster.partitions[partition]!.records[offset]!
      invariant(job.key === key && job.value === value, 'a letter is a copy of its job', () => name)
      const parking = this.#parkings.get(name)?.find(({ timeMs, hasLetter }) => timeMs === time && !hasLetter)
      invariant(parking !== undefined, 'a parking has at most one letter', () => `${name}, parked at ${time}`)
      invariant(!parking!.mustLackLetter, 'a tombstone or an erased record has no letter', () => name)
      parking!.hasLetter = true
      this.#cluster.world.count('dead letters')
    }
  }
}

function keyOf({ records }: SimPartition, offset: number): Uint8Array | null {
  const { key } = records[offset]!
  return key === undefined ? null : Buffer.from(key)
}
