/** What must hold of scheduled records with rules, and of those that are cancelled by a prefix, whichever node leads. */
import { FrameKind, framePayload } from '@millrace/record'
import { decodePartitionCommand, recordHash } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { StoredRecord } from '../cluster/frames.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'

export interface Rules {
  readonly times?: number
  readonly untilMs?: bigint
  readonly overlapGroup?: string
  readonly atLatestMs?: bigint
}

/** What is scheduled under one id, which also is its value. */
export interface Repeat {
  readonly id: string
  readonly key: Uint8Array
  /** 0: it comes once for each call that is not replaced. */
  readonly everyMs: number
  readonly rules: Rules
}

interface Progress {
  readonly repeat: Repeat
  /** The partition in which it waits; undefined: no call is committed yet. */
  home?: SimPartition
  came: number
  /** The record that came last, until the consumer group has finished it. */
  unfinished?: StoredRecord | undefined
  /** What the first call since it came last has set as its limit. */
  latestMs?: number | undefined
  hasComeAfterFaults?: true
  cancellation?: 'asked' | 'confirmed'
}

export class RepeatChecks {
  readonly #cluster: SimCluster
  readonly #group: number
  /** By id. */
  readonly #all = new Map<string, Progress>()

  /** @param group id of the consumer group that rules name */
  constructor(cluster: SimCluster, group: number) {
    this.#cluster = cluster
    this.#group = group
    cluster.onCommitted.push(committed => this.#committed(committed))
  }

  add(repeat: Repeat): void {
    this.#all.set(repeat.id, { repeat, came: 0 })
  }

  /** A program begins to cancel by the prefix. @returns to be called when it is told that all are cancelled */
  cancel(prefix: string): () => void {
    const cancelled = [...this.#all.values()].filter(({ repeat }) => repeat.id.startsWith(prefix))
    for (const progress of cancelled) progress.cancellation = 'asked'
    return () => {
      for (const progress of cancelled) {
        progress.cancellation = 'confirmed'
        invariant(!waits(progress), 'nothing waits under a prefix that was cancelled', () => progress.repeat.id)
      }
    }
  }

  unfinished(): string | undefined {
    const open = [...this.#all.values()].find(progress => !isFinished(progress))
    return open && `${open.repeat.id} has come ${open.came} times, and is not finished`
  }

  #committed({ partition, frame, records, isVoid }: Committed): void {
    if (isVoid) return
    for (const progress of this.#all.values())
      if (progress.unfinished !== undefined && this.#isHandled(progress.unfinished)) progress.unfinished = undefined
    for (const record of records) if (record.scheduledFor !== undefined) this.#came(record)
    if (frame.header.kind !== FrameKind.command) return
    const { command } = decodePartitionCommand(framePayload(frame))
    if (command.case === 'skip') this.#cluster.world.count('skipped times', command.value.numbers.length)
    if (command.case !== 'schedule' && command.case !== 'scheduleWithRules') return
    for (const { id, rules } of command.value.schedules) {
      const progress = this.#all.get(id)!
      progress.home = partition
      if (rules?.atLatestMs !== undefined) progress.latestMs ??= frame.header.timestamp + Number(rules.atLatestMs)
    }
  }

  #came(record: StoredRecord): void {
    const progress = this.#all.get(record.value)!
    const { repeat, unfinished, latestMs = Number.POSITIVE_INFINITY, cancellation } = progress
    const { times = Number.POSITIVE_INFINITY, untilMs = Number.POSITIVE_INFINITY, overlapGroup } = repeat.rules
    const dueMs = record.scheduledFor!
    const detail = (): string => `${repeat.id}, due at ${dueMs}, comes at ${record.partition}:${record.offset}`
    invariant(++progress.came <= times, 'a record comes no more often than its times', detail)
    invariant(dueMs <= untilMs, 'no time after until counts', detail)
    invariant(dueMs <= latestMs, 'a record that is replaced is due within its longest wait', detail)
    invariant(unfinished === undefined, 'a record does not overlap with the last one', detail)
    invariant(cancellation !== 'confirmed', 'a record that was cancelled does not come', detail)
    progress.latestMs = undefined
    if (overlapGroup !== undefined) progress.unfinished = record
    if (!this.#cluster.world.hasFaults) progress.hasComeAfterFaults = true
  }

  /** Done, parked or removed. */
  #isHandled({ partition, offset }: StoredRecord): boolean {
    const { consumers, logStartOffset } = this.#cluster.partitions[partition]!.state
    const state = consumers.get(this.#group)
    if (state === undefined) return offset < logStartOffset
    const listed = state.listed.get(offset)
    return state.isSettled(offset) || (listed !== undefined && listed.dueMs === undefined)
  }
}

function isFinished(progress: Progress): boolean {
  const { repeat, home, came, latestMs, cancellation, hasComeAfterFaults } = progress
  const { times, untilMs } = repeat.rules
  if (home === undefined || cancellation !== undefined) return true
  if (repeat.everyMs === 0) return came > 0 && latestMs === undefined
  if (untilMs !== undefined) return !waits(progress)
  return times === undefined ? hasComeAfterFaults === true : came === times
}

function waits({ repeat: { id, key }, home }: Progress): boolean {
  return home?.state.schedules.waiting.find(recordHash(Buffer.from(id), key)) !== undefined
}
