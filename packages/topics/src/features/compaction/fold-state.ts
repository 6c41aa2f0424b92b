/**
 * The replicated state of compaction: the parameters of the newest fold. Each replica builds its own kept files from
 * them.
 */

import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import { type Fold, FoldSchema } from '@millrace/proto'
import { InvariantError } from '../../base/invariant-error.ts'
import type { StateEntry } from '../../checkpoints/state-store.ts'
import type { StatePart } from '../../partition/feature-state.ts'
import { decodePartition } from '../../partition/partition-checkpoint.ts'
import type { HashSeed } from '../keys/key-hash.ts'
import { type FoldBounds, NOT_FOLDED, satisfies } from './files/manifest.ts'

/** The tombstones below the offset `below` have been aging towards removal since `sinceMs`. */
export interface Aging {
  readonly below: number
  readonly sinceMs: number
}

/** The parameters of a fold. The protobuf message `Fold` documents the fields. */
export interface FoldRule extends FoldBounds {
  readonly start: number
  readonly aging: Aging
  readonly erasuresAging: Aging
  readonly seed: HashSeed
}

const NOT_AGING: Aging = { below: 0, sinceMs: 0 }
export const NO_FOLD: FoldRule = { ...NOT_FOLDED, start: 0, aging: NOT_AGING, erasuresAging: NOT_AGING, seed: [0, 0] }

const KEY = Uint8Array.of(0x43) // ASCII 'C'

export function isFoldEntry(key: Uint8Array): boolean {
  return key[0] === KEY[0]
}

export class FoldState implements StatePart {
  rule: FoldRule

  /** @param entries from a checkpoint */
  constructor(entries: readonly StateEntry[]) {
    const stored = entries.find(({ key }) => isFoldEntry(key))
    this.rule = stored === undefined ? NO_FOLD : ruleOf(fromBinary(FoldSchema, stored.value))
  }

  /**
   * Ignores a fold that would bring removed records back.
   * @throws InvariantError if the fold ends beyond the log
   */
  apply(message: Fold, nextOffset: number): void {
    const next = ruleOf(message)
    if (next.end > nextOffset) throw new InvariantError(`a fold ends at ${next.end}, after offset ${nextOffset}`)
    if (satisfies(next, this.rule)) this.rule = next
  }

  /**
   * Applies a purge entry, which folds all records that precede it. Only the start offset and the hash seed of
   * `message` are used.
   */
  purge(message: Fold, logStartOffset: number, nextOffset: number): void {
    const { start: proposed, seed } = ruleOf(message)
    const start = Math.max(proposed, logStartOffset, this.rule.start)
    if (nextOffset > 0) this.rule = { ...this.rule, seed, start, purgedBelow: start, end: nextOffset }
  }

  /**
   * Keeps the last fold's parameters when log entries are lost, because they show that older records are in kept files.
   */
  interrupt(): void {}

  entries(): readonly StateEntry[] {
    return this.rule.end === 0 ? [] : [{ key: KEY, value: toBinary(FoldSchema, foldMessage(this.rule)) }]
  }

  takeChanges(): ReturnType<StatePart['takeChanges']> {
    return { puts: this.entries(), deletes: [], retain: () => undefined }
  }
}

/** Whether a partition with this checkpoint needs kept files for records below `offset`, where its log begins. */
export function needsKeptFiles(entries: readonly StateEntry[], offset: number): boolean {
  const { rule } = new FoldState(entries)
  return rule.end > 0 && offset > Math.max(rule.start, decodePartition(entries).position.logStartOffset)
}

export function foldMessage(rule: FoldRule): Fold {
  return create(FoldSchema, {
    start: BigInt(rule.start),
    end: BigInt(rule.end),
    tombstonesBelow: BigInt(rule.tombstonesBelow),
    agingBelow: BigInt(rule.aging.below),
    agingSince: BigInt(Math.floor(rule.aging.sinceMs)),
    ...(rule.latestBelow < rule.end && { latestBelow: BigInt(rule.latestBelow) }),
    purgedBelow: BigInt(rule.purgedBelow),
    erasuresBelow: BigInt(rule.erasuresBelow),
    erasuresAgingBelow: BigInt(rule.erasuresAging.below),
    erasuresAgingSince: BigInt(Math.floor(rule.erasuresAging.sinceMs)),
    seed: rule.seed.map(word => word >>> 0),
  })
}

function ruleOf(message: Fold): FoldRule {
  return {
    start: Number(message.start),
    end: Number(message.end),
    tombstonesBelow: Number(message.tombstonesBelow),
    aging: { below: Number(message.agingBelow), sinceMs: Number(message.agingSince) },
    latestBelow: Number(message.latestBelow ?? message.end),
    purgedBelow: Number(message.purgedBelow),
    erasuresBelow: Number(message.erasuresBelow),
    erasuresAging: { below: Number(message.erasuresAgingBelow), sinceMs: Number(message.erasuresAgingSince) },
    seed: [message.seed[0] ?? 0, message.seed[1] ?? 0],
  }
}
