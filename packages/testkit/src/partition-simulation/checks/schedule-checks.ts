/** What must hold of records for later, whichever node leads. */
import { FrameKind, framePayload, RecordSetReader } from '@millrace/record'
import { decodePartitionCommand } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import { SKEW_MS } from '../cluster/faults.ts'
import { type StoredRecord, textOf } from '../cluster/frames.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed } from '../cluster/sim-partition.ts'
import { START_MS, type World } from '../cluster/world.ts'

/** An id under which one program schedules records. */
export interface Reminder {
  readonly id: string
  readonly key: Uint8Array
  /** 0: its records come once. */
  readonly everyMs: number
}

/** A program has scheduled a record. */
export interface ScheduleCall {
  readonly reminder: Reminder
  readonly value: string
  readonly askedMs: number
  readonly delayMs: number
  /** The partition in which its entry is committed. */
  home?: number
  /** When it is due, as the program was told or as the record says. */
  dueMs?: number
  /** Another record has its id now. */
  isReplaced?: true
  /** Somebody has asked to cancel it. */
  mayBeCancelled?: true
  /** The program was told that it is cancelled, or does not wait. */
  isOver?: true
  hasCome?: true
  /** It may have been on its way to another partition when entries were lost. */
  isInDoubt?: true
}

/** The times of a record that repeats. */
interface Repetition {
  /** Time of the entry that scheduled it first. */
  readonly sinceMs: number
  last?: { readonly dueMs: number; readonly atMs: number }
  hasComeAfterFaults?: true
}

export class ScheduleChecks {
  readonly #world: World
  /** By their values. */
  readonly #calls = new Map<string, ScheduleCall>()
  /** The last one that is committed. */
  readonly #current = new Map<Reminder, ScheduleCall>()
  readonly #repetitions = new Map<Reminder, Repetition>()
  /** Partitions with records that have left for others. */
  readonly #leftFrom = new Set<number>()

  constructor({ world, onCommitted }: SimCluster) {
    this.#world = world
    onCommitted.push(committed => this.#committed(committed))
  }

  begin(reminder: Reminder, delayMs: number): ScheduleCall {
    const call = { reminder, value: `s${this.#calls.size}`, askedMs: this.#world.nowMs, delayMs }
    this.#calls.set(call.value, call)
    return call
  }

  /** The program is told that its record waits. */
  scheduled(call: ScheduleCall, dueMs: number): void {
    invariant(call.home !== undefined, 'a record that is confirmed waits', () => nameOf(call))
    if (call.reminder.everyMs === 0) this.#checkDue(call, dueMs)
  }

  /** The program asks to cancel what waits under the id. @returns hears each answer: whether a record waited */
  cancel(reminder: Reminder): (hasWaited: boolean) => void {
    const call = this.#current.get(reminder)
    if (call === undefined) return () => undefined
    call.mayBeCancelled = true
    return hasWaited => {
      this.#world.trace?.(`the cancellation of ${nameOf(call)} was told ${hasWaited}`)
      if (call.isInDoubt || call.isReplaced) return
      invariant(!(hasWaited && call.hasCome), 'a record that was cancelled does not come', () => nameOf(call))
      call.isOver = true
    }
  }

  unfinished(): string | undefined {
    for (const call of this.#current.values()) {
      const repetition = this.#repetitions.get(call.reminder)
      const isDone = repetition === undefined ? call.hasCome || call.mayBeCancelled : repetition.hasComeAfterFaults
      if (!isDone) return `${nameOf(call)} does not come`
    }
    return undefined
  }

  #committed({ partition, frame, records, isVoid }: Committed): void {
    const { kind, timestamp } = frame.header
    if (kind === FrameKind.lostRange) this.#doubt()
    if (kind !== FrameKind.command) {
      for (const record of records) if (record.scheduledFor !== undefined && !isVoid) this.#came(record)
      return
    }
    const { command } = decodePartitionCommand(framePayload(frame))
    this.#world.trace?.(`  ${command.case}`)
    if (isVoid) return
    if (command.case === 'leave') this.#leftFrom.add(partition.number)
    if (command.case === 'copy') this.#world.count('copied records', command.value.numbers.length)
    if (command.case !== 'schedule') return
    for (const { value } of new RecordSetReader(command.value.recordSet))
      this.#stored(this.#calls.get(textOf(value!))!, partition.number, timestamp)
  }

  /** The partition that such a record left may have forgotten that, or the one that it reached may have forgotten its id. */
  #doubt(): void {
    for (const call of this.#calls.values()) {
      const isDue = call.reminder.everyMs > 0 || call.askedMs + call.delayMs < this.#world.nowMs + 2 * SKEW_MS
      if (isDue && call.home !== undefined && this.#leftFrom.has(call.home)) call.isInDoubt = true
    }
  }

  #stored(call: ScheduleCall, home: number, timestamp: number): void {
    const { reminder } = call
    invariant(call.home === undefined, 'a record is scheduled once', () => nameOf(call))
    call.home = home
    const before = this.#current.get(reminder)
    if (before !== undefined) before.isReplaced = true
    if (before?.isInDoubt && reminder.everyMs > 0 && this.#repetitions.get(reminder)!.last !== undefined)
      call.isInDoubt = true
    this.#current.set(reminder, call)
    if (reminder.everyMs > 0 && before === undefined) this.#repetitions.set(reminder, { sinceMs: timestamp })
  }

  #came({ value, partition, scheduledFor }: StoredRecord): void {
    const call = this.#calls.get(value)!
    const dueMs = scheduledFor!
    const nowMs = START_MS + this.#world.nowMs
    const detail = (): string => `${nameOf(call)}, due at ${dueMs}, comes at ${nowMs}`
    this.#world.count(partition === call.home ? 'records came' : 'records came elsewhere')
    invariant(nowMs >= dueMs - 2 * SKEW_MS, 'no record comes early', detail)
    invariant(call.isInDoubt || !call.isReplaced, 'a record that was replaced does not come', detail)
    invariant(call.isInDoubt || !call.isOver, 'a record that was cancelled does not come', detail)
    if (call.reminder.everyMs > 0) this.#repeated(call, dueMs, detail)
    else {
      const isOver = this.#world.nowMs >= call.askedMs + call.delayMs - 2 * SKEW_MS
      invariant(isOver, 'no record comes before its delay is over', detail)
      invariant(call.isInDoubt || !call.hasCome, 'a record comes once', detail)
      this.#checkDue(call, dueMs)
    }
    call.hasCome = true
  }

  #repeated({ reminder, isInDoubt }: ScheduleCall, dueMs: number, detail: () => string): void {
    const { everyMs } = reminder
    const repetition = this.#repetitions.get(reminder)!
    const { sinceMs, last } = repetition
    invariant((dueMs - sinceMs) % everyMs === 0, 'a repetition that is scheduled again keeps its times', detail)
    if (last !== undefined && !isInDoubt) {
      invariant(dueMs > last.dueMs, 'each occurrence comes once', detail)
      invariant(dueMs >= last.atMs - everyMs - 2 * SKEW_MS, 'of missed occurrences one comes', detail)
    }
    repetition.last = { dueMs, atMs: START_MS + this.#world.nowMs }
    if (!this.#world.hasFaults) repetition.hasComeAfterFaults = true
  }

  #checkDue(call: ScheduleCall, dueMs: number): void {
    call.dueMs ??= dueMs
    const detail = (): string => `${nameOf(call)}: ${call.dueMs} and ${dueMs}`
    invariant(call.dueMs === dueMs, 'a record is due when its program was told', detail)
  }
}

function nameOf({ value, reminder }: ScheduleCall): string {
  return `${value} of ${reminder.id}`
}
