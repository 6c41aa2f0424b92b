/**
 * Large arrays that nothing uses at the moment, for the next one that needs one. There can be a builder of record sets for each
 * partition, and together they must not keep more than they fill at a time.
 */

const SPARE_BYTES_MAX = 16 * 1_048_576

/** The one that was given last is at the end. */
const spare: Uint8Array[] = []
let spareBytes = 0

/** At least so many bytes, whatever is in them. */
export function takeMemory(bytes: number): Uint8Array {
  const at = spare.findLastIndex(({ length }) => length >= bytes)
  const [memory] = at === -1 ? [] : spare.splice(at, 1)
  if (memory === undefined) return new Uint8Array(bytes)
  spareBytes -= memory.length
  return memory
}

/** Nothing may refer to this memory any more. */
export function giveMemory(memory: Uint8Array): void {
  spare.push(memory)
  spareBytes += memory.length
  while (spareBytes > SPARE_BYTES_MAX) spareBytes -= spare.shift()!.length
}
