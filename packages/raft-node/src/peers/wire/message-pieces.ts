/** A message as a list of buffer slices, so that its frames are sent without copying. */

export class MessagePieces {
  /** Views that must not change until they are sent. */
  readonly pieces: readonly Uint8Array[]
  /** Total length of the message in bytes. */
  readonly length: number

  constructor(pieces: readonly Uint8Array[]) {
    this.pieces = pieces
    this.length = pieces.reduce((sum, piece) => sum + piece.length, 0)
  }
}

/** Appends a buffer slice, merging it with the previous one if they are adjacent in memory. */
export function addPiece(pieces: Uint8Array[], next: Uint8Array): void {
  const last = pieces[pieces.length - 1]
  if (last === undefined || last.buffer !== next.buffer || last.byteOffset + last.length !== next.byteOffset) {
    pieces.push(next)
  } else {
    pieces[pieces.length - 1] = new Uint8Array(last.buffer, last.byteOffset, last.length + next.length)
  }
}
