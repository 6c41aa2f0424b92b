/** The steps of an erasure by prefix, which the SDK, the HTTP route and the command share. */

import type { ListErasableResponse } from './gen/millrace/v1alpha1/log_pb.ts'

/**
 * A response of `ListErasable` ends at this many keys or bytes of keys, and so does a batch. A batch joins responses, so
 * it may be twice as large.
 */
export const ERASABLE_PAGE = { keys: 128, bytes: 131_072 } as const

export interface ErasableBatch {
  /** Distinct keys. Only the last batch may be empty. */
  readonly keys: Uint8Array[]
  readonly isLast: boolean
}

/** How a caller of {@link eraseInBatches} reaches the nodes. */
export interface ErasureSteps {
  readonly list: (cursor: Uint8Array) => Promise<ListErasableResponse>
  readonly erase: (batch: { readonly keys: Uint8Array[]; readonly now: boolean }) => Promise<unknown>
  /** Builds the error for a step that has failed after some keys were erased. */
  readonly partlyDone: (cause: unknown, advice: string) => unknown
}

/**
 * Erases all keys that `list` finds.
 *
 * @param now whether the purge starts immediately after the last batch
 * @returns the number of erased keys
 */
export async function eraseInBatches({ list, erase, partlyDone }: ErasureSteps, now: boolean): Promise<number> {
  let erased = 0
  try {
    for await (const { keys, isLast } of erasableBatches(list)) {
      // The last call requests a purge even without keys, for bytes that no search finds.
      await erase({ keys, now: now && isLast })
      erased += keys.length
    }
    return erased
  } catch (cause) {
    throw erased === 0 ? cause : partlyDone(cause, `erased so far: ${erased}; call again for the others`)
  }
}

/** Searches a whole topic. A key is in one batch only, if the caller erases each batch before it takes the next. */
export async function* erasableBatches(list: ErasureSteps['list']): AsyncGenerator<ErasableBatch, void, undefined> {
  const batch = new Map<string, Uint8Array>()
  let bytes = 0
  let cursor: Uint8Array = new Uint8Array()
  do {
    const { keys, next } = await list(cursor)
    cursor = next
    for (const key of keys) {
      batch.set(key.join(), key)
      bytes += key.length
    }
    if (next.length > 0 && batch.size < ERASABLE_PAGE.keys && bytes < ERASABLE_PAGE.bytes) continue
    yield { keys: [...batch.values()], isLast: next.length === 0 }
    batch.clear()
    bytes = 0
  } while (cursor.length > 0)
}
