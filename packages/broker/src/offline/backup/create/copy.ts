/** The copy of one Raft group, which a backup keeps in files and an archive in objects. */
import type { BaseRecord, LogPosition } from '@millrace/log-store'
import { type Frame, FrameKind, MillraceError } from '@millrace/record'
import type { StoredState } from '@millrace/topics'
import { FrameScanner } from '../frame-scanner.ts'

export type CopyPart = 'state' | 'kept' | 'frames'

export type Pieces = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

export interface CopyHead {
  readonly group: number
  /** Empty for the catalogue. */
  readonly topic: string
  readonly partition: number
  readonly base: BaseRecord
  /** Undefined for a Raft group that is fetched from its first entry. */
  readonly snapshot: { readonly point: LogPosition; readonly stateHash: number; readonly hasKept: boolean } | undefined
}

export interface Copy {
  /** The position of the last frame. */
  readonly end: LogPosition
  /**
   * Continues a part. The state and the kept files precede all frames.
   *
   * @throws MillraceError if a node has sent damaged data; RANGE_DAMAGED if the Raft group must be copied again
   */
  add(part: CopyPart, pieces: Pieces): Promise<void>
  /** The catalogue's state after the last frame. @throws MillraceError if the copy is not intact */
  state(): Promise<StoredState>
  /** Makes the checks that `add` has not made. @throws MillraceError if the copy is not intact */
  verify(): Promise<unknown>
}

/** Begins an empty copy, in place of an earlier one of the same Raft group. */
export type BeginCopy<C extends Copy> = (head: CopyHead) => Promise<C>

/** Admits only frames that continue a copy's checksum chain. */
export class FrameChain {
  readonly #head: CopyHead
  #end: LogPosition

  constructor(head: CopyHead) {
    this.#head = head
    this.#end = head.base
  }

  get end(): LogPosition {
    return this.#end
  }

  /**
   * Checks each piece, which consists of whole frames. `end` advances when the caller asks for the next one, so it does not
   * include a piece that could not be stored.
   */
  async *checked(pieces: Pieces): AsyncGenerator<{ piece: Uint8Array; frames: readonly Frame[] }> {
    for await (const piece of pieces) {
      const scanner = new FrameScanner(this.#head.group, this.#end)
      const frames = scanner.push(Buffer.from(piece.buffer, piece.byteOffset, piece.length))
      scanner.end()
      if (scanner.fault !== undefined) throw incomplete(scanner.fault)
      if (frames.some(frame => this.#isUnreplayable(frame)))
        throw new MillraceError('RANGE_DAMAGED', 'entries were abandoned during the backup')
      yield { piece, frames }
      this.#end = scanner.at
    }
  }

  /** A replay cannot undo the entries of a lost range, so the copied state must cover it. */
  #isUnreplayable({ header: { kind, index } }: Frame): boolean {
    return (
      (kind === FrameKind.lostRange || kind === FrameKind.filler) && index > (this.#head.snapshot?.point.index ?? 0)
    )
  }
}

export function incomplete(what: string): MillraceError {
  return new MillraceError('INTERNAL', `a node sent incomplete data: ${what}`)
}
