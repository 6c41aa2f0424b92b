/** What must hold of a consumer group in one partition: compares what handlers do with the entries that are committed. */
import type { HeldRecord } from '@millrace/client/member'
import { FrameKind } from '@millrace/record'
import {
  type ChangeEffect,
  CLOSED_MS,
  type ConsumerGroupInfo,
  type ConsumerGroupState,
  SILENT_MS,
} from '@millrace/topics/consumers'
import type { AppliedChange } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import type { World } from '../cluster/world.ts'
import type { HandlerObserver, Member } from '../workloads/member.ts'
import { IdleHandlers } from './idle-handlers.ts'

/** The checks of a partition that is compacted or has erasures. */
interface Removed {
  has(offset: number): boolean
  started(record: HeldRecord): void
}

type Ended = ChangeEffect['ended'][number]

/** In this time an entry is committed, or never. */
const ROBBED_MS = 2_000

/** What a committed entry has done to the group. */
export function changeOf({ frame, result }: Committed, group: number): AppliedChange | undefined {
  if (frame.header.kind !== FrameKind.cursor) return undefined
  return (result as readonly AppliedChange[] | undefined)?.find(({ change }) => change.group === group)
}

export class GroupChecks implements HandlerObserver {
  /** All that there have been, by id. */
  readonly members: Map<number, Member> = new Map()
  /** When an operator took records from a member last. It may begin others before it hears of that. */
  readonly robbedMs: Map<number, number> = new Map()
  readonly #world: World
  readonly #partition: SimPartition
  readonly #group: ConsumerGroupInfo
  readonly #removed: Removed | undefined
  readonly #idle = new IdleHandlers()
  /** Records whose handler runs and was not told to stop, by member and offset. */
  readonly #running = new Map<string, { readonly member: Member; readonly record: HeldRecord }>()
  /** By member and offset, and by fence and offset. */
  readonly #succeeded = new Set<string>()
  /** Records whose handler failed, by member and offset. */
  readonly #failed = new Set<string>()
  /** Records that were parked without blocking their key: later ones need not wait for them any more. */
  readonly #parked = new Set<number>()
  /** From here on by fence and offset: what committed entries have handed out, and what of that has not ended. */
  readonly #handedOut = new Set<string>()
  readonly #held = new Set<string>()
  readonly #begun = new Set<string>()
  /** When records were taken from their member. */
  readonly #takenMs = new Map<string, number>()
  /** Those that were taken because the member was thought dead. */
  readonly #givenUp = new Set<string>()
  /** Those that a seek took, with its epoch. */
  readonly #sought = new Map<string, number>()
  /** By member, lock and epoch of such a seek: the last record that the member has dropped because of it. */
  readonly #dropped = new Map<string, HeldRecord>()
  /** By lock: the fence of the last handler that started while its member held the record. */
  readonly #lastFence = new Map<number, number>()
  /** Handlers that still run although their records were cancelled, with the time of that. */
  readonly #cancelled = new Map<HeldRecord, { readonly member: Member; readonly sinceMs: number }>()

  constructor(world: World, partition: SimPartition, group: ConsumerGroupInfo, removed?: Removed) {
    this.#removed = removed
    this.#world = world
    this.#partition = partition
    this.#group = group
  }

  /** Undefined: the group has not begun here, or not again after a lost range. */
  get state(): ConsumerGroupState | undefined {
    return this.#partition.state.consumers.get(this.#group.id)
  }

  started(member: Member, record: HeldRecord): void {
    const { fence, offset, lock } = record
    const name = `${fence}/${offset}`
    const detail = (): string => `record ${offset} of partition ${this.#partition.number}, member ${member.id}`
    this.#world.count('records handled')
    this.#world.trace?.(`starts: ${detail()}`)
    this.#begun.add(name)
    this.#idle.started(member.id)
    this.#removed?.started(record)
    invariant(this.#handedOut.has(name), 'a record is handled only after its hand-out is committed', detail)
    invariant(!this.#givenUp.has(name), 'a member that was given up starts nothing', detail)
    const isKnown = (this.#takenMs.get(name) ?? Number.POSITIVE_INFINITY) < member.joinedMs
    invariant(!isKnown, 'a member asks what is left before it goes on', detail)
    const dropped = this.#dropped.get(`${member.id} ${lock} ${this.#sought.get(name)}`)
    const skips = lock !== 0 && dropped !== undefined && dropped.fence < fence && dropped.offset < offset
    invariant(!skips, 'after a seek a member does not go on with later records of a key', detail)
    const before = this.#openBefore(record)
    const hasFailed = before.some(earlier => this.#failed.has(nameOf(member, earlier)))
    invariant(!hasFailed, 'after a failure later records of the key wait', detail)
    // A member whose hand-out has ended may not know it yet.
    if (this.#held.has(name)) {
      for (const other of this.#running.values()) {
        const mayOverlap = lock === 0 || other.record.lock !== lock || other.member === member
        const holds = this.#held.has(`${other.record.fence}/${other.record.offset}`)
        invariant(mayOverlap || !holds, 'one member at a time handles a key', detail)
      }
      const first = before.find(earlier => !this.#succeeded.has(nameOf(member, earlier)))
      invariant(first === undefined, 'the records of a key are handled in order', () => `${detail()}, before ${first}`)
      invariant(!this.state!.isSettled(offset), 'a settled record is not handled again', detail)
      invariant(lock === 0 || fence >= (this.#lastFence.get(lock) ?? 0), 'the fence of a key never falls', detail)
      this.#lastFence.set(lock, fence)
      invariant(!this.#hasCancelledHandler(lock), 'a key waits for the handler of its cancelled record', detail)
    }
    this.#running.set(nameOf(member, offset), { member, record })
  }

  succeeded(member: Member, { offset, fence }: HeldRecord): void {
    this.#failed.delete(nameOf(member, offset))
    this.#succeeded.add(nameOf(member, offset))
    this.#succeeded.add(`${fence}/${offset}`)
  }

  failed(member: Member, { offset }: HeldRecord): void {
    this.#failed.add(nameOf(member, offset))
  }

  stopped(member: Member, record: HeldRecord): void {
    const { fence, offset, lock, outcome } = record
    this.#running.delete(nameOf(member, offset))
    const epoch = this.#sought.get(`${fence}/${offset}`)
    if (outcome === undefined && epoch !== undefined) this.#dropped.set(`${member.id} ${lock} ${epoch}`, record)
  }

  returned(record: HeldRecord): void {
    this.#cancelled.delete(record)
  }

  /** To be called several times a second, where nothing but members and leaders holds records up. */
  checkIdle(): void {
    const { state, members } = this
    const { leader, records: stored } = this.#partition
    if (state === undefined) return
    const running = new Set(Array.from(this.#running.values(), ({ record }) => record.offset))
    const { deathsMax } = this.#group
    this.#idle.check({ nowMs: this.#world.nowMs, term: leader.term, members, state, deathsMax, stored, running })
  }

  committed(committed: Committed): void {
    const { header } = committed.frame
    if (committed.isVoid) {
      this.#held.clear()
      this.#beginAgain()
      return
    }
    const applied = changeOf(committed, this.#group.id)
    if (applied !== undefined) this.#changed(applied, header.term)
    else if (header.kind !== FrameKind.logStart) return
    const { stoppedAt = 0, handedOut = 0 } = this.state ?? {}
    invariant(stoppedAt === 0, 'no entry contradicts the state', () => `entry ${header.index} stops the group`)
    invariant(handedOut === this.#held.size, 'a hand-out ends only by an entry that ends it', () => {
      return `${handedOut} records are held after entry ${header.index}, not ${[...this.#held].join(', ')}`
    })
  }

  /** Whether a handler of a cancelled record of the key runs in a member that the leader has no reason to give up. */
  #hasCancelledHandler(lock: number): boolean {
    for (const [record, { member, sinceMs }] of this.#cancelled) {
      const wasRobbed = (this.robbedMs.get(member.id) ?? Number.NEGATIVE_INFINITY) > sinceMs - ROBBED_MS
      const isTrusted = member.isAwake && member.longAbsenceEndMs < sinceMs && !wasRobbed
      if (lock !== 0 && record.lock === lock && isTrusted) return true
    }
    return false
  }

  /** Earlier records of the key that are not settled, passed or removed. */
  #openBefore({ offset, lock }: HeldRecord): readonly number[] {
    const { state } = this
    const found: number[] = []
    if (state === undefined || lock === 0) return found
    for (let earlier = 0; earlier < offset; earlier++) {
      if (this.#partition.records[earlier]!.lock !== lock) continue
      if (!state.isSettled(earlier) && !this.#parked.has(earlier) && !this.#removed?.has(earlier)) found.push(earlier)
    }
    return found
  }

  /** Records are handled again. */
  #beginAgain(from = 0): void {
    this.#succeeded.clear()
    this.#failed.clear()
    for (const offset of this.#parked) if (offset >= from) this.#parked.delete(offset)
    this.#cancelled.clear()
  }

  #changed(applied: AppliedChange, term: number): void {
    const { change, effect } = applied
    this.#world.trace?.(`  ${JSON.stringify(change, (name, value) => (name === 'results' ? value.length : value))}`)
    if (change.seek !== undefined) {
      this.#beginAgain(change.seek)
      for (const name of this.#held) this.#sought.set(name, change.epoch)
    }
    for (const { member, record } of this.#running.values()) {
      if (!change.keepsLocked?.includes(record.offset) || !this.#held.has(`${record.fence}/${record.offset}`)) continue
      this.#world.count('cancelled handlers')
      this.#cancelled.set(record, { member, sinceMs: this.#world.nowMs })
    }
    for (const ended of effect.ended) this.#ended(ended, term)
    for (const { offsets, freesKey } of change.releases ?? [])
      if (freesKey === true) for (const offset of offsets) this.#freed(offset)
    this.#checkTakenBack(applied)
    for (const { fence, records } of effect.started)
      for (const offset of records.keys()) {
        this.#handedOut.add(`${fence}/${offset}`)
        this.#held.add(`${fence}/${offset}`)
      }
  }

  /** A parked job lets its key go on once its flow counts it as failed. `FlowChecks` checks that it does. */
  #freed(offset: number): void {
    const record = this.state!.listed.get(offset)
    if (record !== undefined && record.dueMs === undefined) this.#parked.add(offset)
  }

  #ended(ended: Ended, term: number): void {
    const { nowMs } = this.#world
    const { fence, offsets, outcome } = ended
    const member = this.members.get(ended.member)!
    const isRobbed = nowMs - (this.robbedMs.get(member.id) ?? Number.NEGATIVE_INFINITY) < ROBBED_MS
    for (const offset of offsets) {
      const name = `${fence}/${offset}`
      invariant(outcome !== 'done' || this.#succeeded.has(name), 'what is settled as done was handled', () => name)
      this.#held.delete(name)
      this.#takenMs.set(name, nowMs)
      if (outcome === 'parked' && this.state!.listed.get(offset)?.blocksKey !== true) this.#parked.add(offset)
      if (outcome === 'died' || (outcome === 'returned' && !isRobbed)) this.#givenUp.add(name)
    }
    if (!member.isOld && member.hasJoined(term) && !isRobbed) this.#checkBlame(member, ended)
    if (outcome !== 'died') return
    this.#world.count('hand-outs of lost members')
    const silentMs = nowMs - (member.blockedSinceMs ?? nowMs)
    const awayMs = Math.min(member.brokenMs.until, nowMs) - member.brokenMs.since
    const isLost = !member.isUp || silentMs > SILENT_MS / 2 || awayMs >= CLOSED_MS / 2
    invariant(isLost, 'a member that sends heartbeats keeps its records', () => `member ${member.id}`)
  }

  /** When a member dies, the records count a death whose handlers ran, and no others. */
  #checkBlame(member: Member, { fence, offsets, outcome }: Ended): void {
    for (const offset of offsets) {
      const detail = (): string => `${offset} of member ${member.id}`
      if (outcome === 'died') {
        invariant(this.#begun.has(`${fence}/${offset}`), 'a record that never began counts no death', detail)
      } else if (outcome === 'returned' && member.hasCrashed && Number.isFinite(member.brokenMs.until)) {
        const wasRunning = this.#running.get(nameOf(member, offset))?.record.fence === fence
        invariant(!wasRunning, 'a record that was handled when its member died counts a death', detail)
      }
    }
  }

  /** Handlers of a key run one after the other, so what was done was done before an earlier record failed. */
  #checkTakenBack({ change: { seek, cancels = [], ends = [] }, effect }: AppliedChange): void {
    // A member that is given up may not have said what it has done.
    const isGivenUp = ends.some(({ outcome, offsets }) => outcome === 'died' || (outcome === 'returned' && !offsets))
    if (seek !== undefined || cancels.length > 0 || isGivenUp) return
    for (const { fence, member, offsets, outcome } of effect.ended) {
      if (outcome !== 'superseded' || !this.members.get(member)!.isUp) continue
      const done = offsets.find(offset => this.#succeeded.has(`${fence}/${offset}`))
      invariant(done === undefined, 'a record that is done is not handed out again', () => `${fence}/${done}`)
    }
  }
}

function nameOf(member: Member, offset: number): string {
  return `${member.id}:${offset}`
}
