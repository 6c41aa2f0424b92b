/**
 * The results with which workers acknowledge their jobs, and what must hold of the answers. Some acknowledgements also come
 * through a call without a stream, late or again.
 */
import type { HeldRecord } from '@millrace/client/member'
import { MillraceError } from '@millrace/record'
import type { ConsumerGroupInfo, JobResults } from '@millrace/topics/consumers'
import { JOB_ENDS_LEVEL } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import { changeOf } from '../checks/group-checks.ts'
import type { ResultLog, Unit } from '../checks/result-log.ts'
import type { StoredRecord } from '../cluster/frames.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import type { EndedAs, Job, MemberResults } from './member.ts'
import { addressed, type Outputs } from './outputs.ts'

/** A handler that has ended with results. */
interface Attempt {
  readonly unit: Unit
  readonly results: JobResults['results']
  /** It may overtake what its member has said of earlier records. */
  readonly isAlsoCalled: boolean
}

export class Acknowledgements {
  readonly #cluster: SimCluster
  readonly #log: ResultLog
  readonly #outputs: Outputs
  readonly #share: number
  /** By partition, fence and offset. */
  readonly #attempts = new Map<string, Attempt>()
  /** By partition, offset and epoch. */
  readonly #counted = new Set<string>()
  /** The results that the next job of a key must see, by {@link laneOf}. */
  readonly #visible = new Map<string, Unit[]>()
  /** Later records of their keys need not wait for them. */
  readonly #parked = new Set<StoredRecord>()

  /** @param share of the handlers that have results, while there are faults */
  constructor(cluster: SimCluster, log: ResultLog, outputs: Outputs, share: number) {
    this.#cluster = cluster
    this.#log = log
    this.#outputs = outputs
    this.#share = share
  }

  /** For the members of a group in a partition. */
  at(partition: SimPartition, group: ConsumerGroupInfo): MemberResults {
    const { world, onCommitted } = this.#cluster
    onCommitted.push(committed => committed.partition === partition && this.#committed(committed, group))
    return {
      started: record => this.#started(partition, group, record),
      produce: record => this.#produce(partition, group, record),
      sent: ({ fence, offset }) => {
        const results = this.#attempts.get(nameOf(partition, { fence, offset }))?.results
        const isDenied = results !== undefined && world.hasFaults && world.random.chance(0.04)
        const refusal = isDenied ? new MillraceError('PERMISSION_DENIED', 'may not append') : undefined
        return results && { fence, offset, results, refusal }
      },
      answered: (job, as) => this.#answered(partition, job, as),
    }
  }

  #started(partition: SimPartition, group: ConsumerGroupInfo, record: HeldRecord): void {
    // An attempt that has lost its record cannot count.
    if (!partition.state.consumers.get(group.id)?.handOuts.get(record.fence)?.records.has(record.offset)) return
    for (const { name, parts } of this.#visible.get(laneOf(partition, record.lock))?.splice(0) ?? []) {
      const hasArrived = parts.every(part => part.place !== undefined || this.#log.isDropped(part))
      const detail = (): string => `${nameOf(partition, record)}, after ${name}`
      invariant(hasArrived, 'the next job of a key sees the results of the one before', detail)
      this.#cluster.world.count('jobs behind results')
    }
  }

  #produce(partition: SimPartition, group: ConsumerGroupInfo, record: HeldRecord): boolean {
    const { random, hasFaults } = this.#cluster.world
    if (!hasFaults || !random.chance(this.#cluster.hasResults ? this.#share : this.#share / 5)) return false
    const name = nameOf(partition, record)
    const parts = this.#outputs.draw(random.pick([1, 1, 2, 3]))
    const lane = record.lock === 0 ? undefined : laneOf(partition, record.lock)
    const results = parts.map(addressed)
    const isAlsoCalled = random.chance(0.15)
    this.#attempts.set(name, { unit: this.#log.begin({ name, parts, lane, isCall: false }), results, isAlsoCalled })
    if (isAlsoCalled) void this.#settleByCall(partition, group, record, results)
    return true
  }

  async #settleByCall(
    partition: SimPartition,
    group: ConsumerGroupInfo,
    { fence, offset }: Job,
    results: Attempt['results'],
  ): Promise<void> {
    const { world } = this.#cluster
    await world.sleep(world.random.int(world.random.pick([10, 1_000])))
    const settled = this.#cluster.callLate(partition, async ({ consumers }) => {
      const { lost, inDoubt } = await consumers.settleTaken(group, [{ fence, offset, outcome: 'done', results }])
      const as = lost.length > 0 ? 'taken' : inDoubt.length > 0 ? 'inDoubt' : 'settled'
      this.#answered(partition, { fence, offset }, as)
    })
    await settled.catch(ignoreRefusal)
  }

  #answered(partition: SimPartition, job: Job, as: EndedAs): void {
    const attempt = this.#attempts.get(nameOf(partition, job))
    if (attempt === undefined) return
    const { unit } = attempt
    this.#cluster.world.trace?.(`${unit.name}: ${as}`)
    if (as === 'settled') invariant(unit.counts, 'results that were confirmed count', () => unit.name)
    else if (as === 'inDoubt') this.#cluster.world.count('acknowledgements in doubt')
    else this.#log.refused(unit)
  }

  #committed(committed: Committed, { id }: ConsumerGroupInfo): void {
    const { partition } = committed
    const applied = changeOf(committed, id)
    if (applied === undefined) return
    const { ended } = applied.effect
    for (const { offsets, outcome } of ended)
      if (outcome === 'parked') for (const offset of offsets) this.#parked.add(partition.records[offset]!)
    for (const { fence, offsets, outcome } of ended)
      if (outcome === 'done') for (const offset of offsets) this.#done(committed, id, { fence, offset })
  }

  #done({ partition, frame }: Committed, group: number, job: Job): void {
    const state = partition.state.consumers.get(group)!
    const name = `record ${job.offset} of ${partition.name} in epoch ${state.epoch}`
    invariant(!this.#counted.has(name), 'one attempt of a job counts', () => name)
    this.#counted.add(name)
    const attempt = this.#attempts.get(nameOf(partition, job))
    if (attempt === undefined) return
    this.#log.counted(attempt.unit)
    this.#cluster.world.count('jobs with results')
    const { lock } = partition.records[job.offset]!
    if (lock !== 0 && frame.header.level >= JOB_ENDS_LEVEL) {
      const lane = laneOf(partition, lock)
      this.#visible.set(lane, [...(this.#visible.get(lane) ?? []), attempt.unit])
    }
    if (lock === 0 || attempt.isAlsoCalled) return
    const isOpen = (record: StoredRecord): boolean =>
      record.lock === lock && !state.isSettled(record.offset) && !this.#parked.has(record)
    const earlier = partition.records.slice(0, job.offset).find(isOpen)
    invariant(earlier === undefined, 'the jobs of a key count in order', () => `${name}, before ${earlier!.offset}`)
  }
}

function laneOf({ name }: SimPartition, lock: number): string {
  return `key ${lock} of ${name}`
}

function nameOf({ name }: SimPartition, { fence, offset }: Job): string {
  return `attempt ${fence} of record ${offset} of ${name}`
}
