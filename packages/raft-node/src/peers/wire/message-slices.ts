/** A message as a list of buffer slices, so that its frames are sent without copying. */

export class MessageSlices {
  /** The message's buffer slices, which must not change until they are sent. */
  readonly slices: readonly Uint8Array[]
  /** Total length of the message in bytes. */
  readonly length: number

  constructor(slices: readonly Uint8Array[]) {
    this.slices = slices
    this.length = slices.reduce((sum, slice) => sum + slice.length, 0)
  }
}

/** Appends a buffer slice, merging it with the previous one if they are adjacent in memory. */
export function addSlice(slices: Uint8Array[], next: Uint8Array): void {
  const last = slices[slices.length - 1]
  if (last === undefined || last.buffer !== next.buffer || last.byteOffset + last.length !== next.byteOffset) {
    slices.push(next)
  } else {
    slices[slices.length - 1] = new Uint8Array(last.buffer, last.byteOffset, last.length + next.length)
  }
}
