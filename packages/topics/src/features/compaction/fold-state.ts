/** The replicated state of compaction: the rule of the newest fold. Each replica builds its own files from that rule. */

import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import { type Fold, FoldSchema } from '@millrace/proto'
import { InvariantError } from '../../base/invariant-error.ts'
import type { StateEntry } from '../../checkpoints/state-store.ts'
import type { StatePart } from '../../partition/feature-state.ts'
import type { HashSeed } from '../keys/key-hash.ts'

/** See the message `Fold`. */
export interface FoldRule {
  readonly start: number
  readonly end: number
  readonly tombstonesBelow: number
  readonly agingBelow: number
  readonly agingSinceMs: number
  readonly seed: HashSeed
}

export const NO_FOLD: FoldRule = { start: 0, end: 0, tombstonesBelow: 0, agingBelow: 0, agingSinceMs: 0, seed: [0, 0] }

const KEY = Uint8Array.of(0x43) // C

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

  /** Ignores a rule that would bring records back. @throws InvariantError */
  apply(message: Fold, nextOffset: number): void {
    const next = ruleOf(message)
    if (next.end > nextOffset) throw new InvariantError(`a fold ends at ${next.end}, after offset ${nextOffset}`)
    if (next.end >= this.rule.end && next.tombstonesBelow >= this.rule.tombstonesBelow) this.rule = next
  }

  /** The rule survives a loss of entries, because it proves that records precede the log. */
  interrupt(): void {}

  entries(): readonly StateEntry[] {
    return this.rule.end === 0 ? [] : [{ key: KEY, value: toBinary(FoldSchema, foldMessage(this.rule)) }]
  }

  takeChanges(): ReturnType<StatePart['takeChanges']> {
    return { puts: this.entries(), deletes: [], retain: () => undefined }
  }
}

export function foldMessage(rule: FoldRule): Fold {
  return create(FoldSchema, {
    start: BigInt(rule.start),
    end: BigInt(rule.end),
    tombstonesBelow: BigInt(rule.tombstonesBelow),
    agingBelow: BigInt(rule.agingBelow),
    agingSince: BigInt(Math.floor(rule.agingSinceMs)),
    seed: rule.seed.map(word => word >>> 0),
  })
}

function ruleOf(message: Fold): FoldRule {
  return {
    start: Number(message.start),
    end: Number(message.end),
    tombstonesBelow: Number(message.tombstonesBelow),
    agingBelow: Number(message.agingBelow),
    agingSinceMs: Number(message.agingSince),
    seed: [message.seed[0] ?? 0, message.seed[1] ?? 0],
  }
}
