/** The look-up of keys in other partitions. */
import type { KeyPosition } from './condition-bases.ts'

export interface NewestOfKey extends KeyPosition {
  readonly timestamp: number
  readonly isTombstone: boolean
}

export interface KeyPeers {
  /** Finds each key's newest record in these partitions. Served by `KeyReads.latest`. */
  findKeys(
    topic: string,
    partitions: readonly number[],
    keys: readonly Uint8Array[],
  ): Promise<readonly (NewestOfKey | undefined)[]>
}
