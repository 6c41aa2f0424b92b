/**
 * The Raft group of a partition, reduced to its results: who leads, and which entries are committed.
 *
 * Invariant: only entries of the present leader are committed, and an election keeps some of those that were under way.
 */
import { type Frame, FrameKind } from '@millrace/record'
import type { AppliedChange, PartitionMachine } from '@millrace/topics/partitions'
import { BIRTH, emptyBody, positionAfter, recordsIn, type StoredRecord, sealAfter } from './frames.ts'
import type { SimReplica } from './sim-replica.ts'
import { assertEqual, type LostRange, Witness } from './witness.ts'
import type { World } from './world.ts'

/** An entry at the moment when it is committed, before any replica applies it. */
export interface Committed {
  readonly partition: SimPartition
  readonly frame: Frame
  readonly records: readonly StoredRecord[]
  /** What apply has returned for it. */
  readonly result: unknown
  /** It is given up, or stands between such an entry and the one that says so: only its records count. */
  readonly isVoid: boolean
  /** It is given up: no replica applies it. */
  readonly isLost: boolean
}

export interface RaftTiming {
  /** From a proposal to its commit, at most. */
  readonly commitMs: number
  /** Until a leader learns that it was deposed, at most. */
  readonly deposedMs: number
}

const KIND_NAMES = new Map(Object.entries(FrameKind).map(([name, kind]) => [kind, name]))

export class SimPartition {
  readonly topic: string
  readonly topicId: number
  readonly number: number
  readonly group: number
  /** For traces and failures. */
  readonly name: string
  /** By node; those that run now. */
  readonly replicas: Map<number, SimReplica> = new Map()
  /** By offset, with those that retention has removed. */
  readonly records: StoredRecord[] = []
  /** The acknowledgements that are committed, as `fence/offset`. A seek does not remove them. */
  readonly acknowledged: Set<string> = new Set()
  readonly lostRanges: LostRange[] = []
  /** Until then nothing is committed. */
  stalledUntilMs = 0
  /** Until then the leader takes no proposals. */
  throttledUntilMs = 0
  readonly #world: World
  readonly #timing: RaftTiming
  readonly #onCommitted: (committed: Committed) => void
  readonly #witness: Witness
  /** All committed entries. */
  readonly #frames: Frame[] = []
  #leader: SimReplica | undefined
  #term = BIRTH.term
  #isReplicating = false

  constructor(
    world: World,
    { topic, topicId, number, group }: Pick<SimPartition, 'topic' | 'topicId' | 'number' | 'group'>,
    timing: RaftTiming,
    onCommitted: (committed: Committed) => void,
  ) {
    this.#world = world
    this.topic = topic
    this.topicId = topicId
    this.name = `${topic}/${number}`
    this.number = number
    this.group = group
    this.#timing = timing
    this.#onCommitted = onCommitted
    this.#witness = new Witness(world, group)
  }

  /** The one that a majority follows. Only after the first election. */
  get leader(): SimReplica {
    return this.#leader!
  }

  /** The state at the commit index. */
  get state(): PartitionMachine {
    return this.#witness.replayed
  }

  get commit(): number {
    return BIRTH.index + this.#frames.length
  }

  /** Committed entries with indexes above `index`. */
  framesAfter(index: number): readonly Frame[] {
    return this.#frames.slice(Math.max(0, index - BIRTH.index))
  }

  /** An entry of a leader that was deposed, which may not know it, is never committed. */
  proposed(by: SimReplica, { header: { index, term } }: Frame): void {
    const { random, nowMs } = this.#world
    this.#world.after(Math.max(0, this.stalledUntilMs - nowMs) + random.between(2, this.#timing.commitMs), () => {
      if (this.#term !== term || index <= this.commit) return
      for (const frame of by.uncommitted.splice(0, index - this.commit)) this.#commit(frame)
      by.catchUp()
    })
  }

  /**
   * Another replica begins to lead. If the leader before it still runs, that one learns it later.
   *
   * @param losesEntries no replica can read some of the entries that were under way, and an operator gives them up
   * @returns when it takes proposals, or was deposed before
   */
  async elect(next: SimReplica, losesEntries = false): Promise<void> {
    const { random } = this.#world
    const old = this.#leader
    const open = old?.uncommitted.splice(0) ?? []
    const term = ++this.#term
    this.#world.count('leaders')
    this.#world.trace?.(`${this.name}: node ${next.process.id} leads term ${term}`)
    this.#leader = next
    this.stalledUntilMs = 0
    next.elected(term)
    if (losesEntries && open.length > 0) this.#lose(open)
    else {
      for (const frame of open.slice(0, random.int(open.length + 1))) this.#commit(frame)
      this.#commitEmpty(FrameKind.noop)
    }
    if (old !== undefined)
      this.#world.after(random.int(this.#timing.deposedMs), () => old === this.#leader || old.stepDown())
    await this.#world.sleep(random.between(1, 40))
    if (this.#term === term) next.start()
  }

  /** Compares the replicas that have applied everything with the state that was replayed from the start. */
  checkReplicas(): void {
    this.#witness.check()
    for (const { machine } of this.replicas.values())
      if (machine.applied.index === this.commit) assertEqual(this.state, machine, 'replicas are equal at equal index')
  }

  #lose(open: readonly Frame[]): void {
    const { random } = this.#world
    const from = random.int(open.length)
    const to = random.between(from + 1, open.length)
    const givenUpAt = this.commit + open.length + 2
    const range = { first: open[from]!.header.index, last: positionAfter(open[to - 1]!), givenUpAt }
    this.#world.count('lost ranges')
    for (const frame of open.slice(0, from)) this.#commit(frame)
    this.lostRanges.push(range)
    for (const frame of open.slice(from, to)) this.#append(frame, undefined)
    this.#witness.passLost(range)
    for (const frame of open.slice(to)) this.#commit(frame)
    this.#commitEmpty(FrameKind.noop)
    this.#commitEmpty(FrameKind.lostRange)
  }

  #commitEmpty(kind: FrameKind): void {
    const last = this.#frames.at(-1)
    this.#commit(sealAfter(last === undefined ? BIRTH : positionAfter(last), emptyBody(kind), this.leader.stamp()))
  }

  #commit(frame: Frame): void {
    this.#append(frame, this.#witness.apply(frame))
    if (this.#isReplicating) return
    this.#isReplicating = true
    this.#world.after(this.#world.random.between(1, 500), () => {
      this.#isReplicating = false
      for (const replica of this.replicas.values()) if (replica.isFollower) replica.catchUp()
    })
  }

  #noteAcknowledgements(changes: readonly AppliedChange[] = []): void {
    for (const { fence, offsets, outcome } of changes.flatMap(({ effect }) => effect.ended))
      if (outcome === 'done') for (const offset of offsets) this.acknowledged.add(`${fence}/${offset}`)
  }

  #append(frame: Frame, result: unknown): void {
    const { index, kind, timestamp } = frame.header
    const records = kind === FrameKind.records ? recordsIn(frame, this.number) : []
    const lost = this.lostRanges.at(-1)
    const isVoid = index < (lost?.givenUpAt ?? 0)
    const isLost = index <= (lost?.last.index ?? 0)
    this.#frames.push(frame)
    this.records.push(...records)
    if (kind === FrameKind.cursor) this.#noteAcknowledgements(result as readonly AppliedChange[] | undefined)
    this.#world.count('entries')
    this.#world.trace?.(
      `${this.name}: ${isVoid ? 'void ' : ''}entry ${index} at ${timestamp}, ${KIND_NAMES.get(kind)} ${records.map(({ offset, value }) => `${offset}=${value}`).join(' ')}`,
    )
    this.#onCommitted({ partition: this, frame, records, result, isVoid, isLost })
  }
}
