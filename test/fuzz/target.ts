/** A fuzz target: parsers of one format, and valid inputs to mutate. */

/** Returns a description of the result, or nothing. An input with a new description is mutated further. */
export type Parser = (input: Buffer) => unknown

export interface Target {
  /** Valid inputs. They must be the same in every run. */
  readonly seeds: readonly (Uint8Array | string)[]
  /** Corrects the checksums and lengths of a mutated input in place, so that the parser gets past them. */
  readonly repair?: (input: Buffer) => void
  /** Each parser gets each input. */
  readonly parsers: readonly Parser[]
  /** The errors with which a parser may refuse an input. Any other error is a fault. */
  readonly refusals: readonly (abstract new (
    ...args: never[]
  ) => Error)[]
}
