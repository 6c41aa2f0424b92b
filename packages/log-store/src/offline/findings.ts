/**
 * Collects the results of a verification: damage, remarks about harmless facts, files that could not be checked, and
 * statistics. File names are relative to the data folder.
 */

/** Stored data that has changed, or that contradicts other files in the folder. */
export interface Damage {
  readonly file: string
  /** Position of the damaged structure in the file, bytes; 0 if the whole file is meant. */
  readonly position: number
  readonly what: string
  /** Consequences and what to do, if the kind of file does not already determine that. */
  readonly advice?: string
}

/** A fact about a file. */
export interface Remark {
  readonly file: string
  readonly what: string
}

/** What was checked. */
export interface VerifyCounts {
  groups: number
  segments: number
  rounds: number
  frames: number
  /** Bytes of segments, without space behind their last round. */
  bytes: number
  indexFiles: number
  patches: number
  voteSlots: number
  snapshots: number
}

/** The range of a group's log. */
export interface LogExtent {
  readonly group: number
  /** Index of the entry after which the log starts. */
  readonly baseIndex: number
  /** The first offset in the log. */
  readonly baseOffset: number
  /** Null if the end is unknown because of damage. */
  readonly lastIndex: number | null
}

export class Findings {
  readonly damage: Damage[] = []
  /** Damage in segments whose entries are in a patch. */
  readonly repaired: Damage[] = []
  /** Facts that cost no data. The next start deals with them. */
  readonly notes: Remark[] = []
  readonly notChecked: Remark[] = []
  /** All groups with a readable base record, in order. */
  readonly extents: LogExtent[] = []
  readonly counts: VerifyCounts = {
    groups: 0,
    segments: 0,
    rounds: 0,
    frames: 0,
    bytes: 0,
    indexFiles: 0,
    patches: 0,
    voteSlots: 0,
    snapshots: 0,
  }
  readonly #root: string

  /** @param root the data folder, without a slash at the end */
  constructor(root: string) {
    this.#root = root
  }

  damaged(path: string, position: number, what: string): void {
    this.damage.push({ file: this.#relative(path), position, what })
  }

  repairedBy(path: string, position: number, what: string): void {
    this.repaired.push({ file: this.#relative(path), position, what })
  }

  note(path: string, what: string): void {
    this.notes.push({ file: this.#relative(path), what })
  }

  skipped(path: string, what: string): void {
    this.notChecked.push({ file: this.#relative(path), what })
  }

  #relative(path: string): string {
    return path.startsWith(`${this.#root}/`) ? path.slice(this.#root.length + 1) : path
  }
}
