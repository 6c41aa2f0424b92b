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
  /** Consequences of the damage and its remedy, unless they follow from the kind of file. */
  readonly advice?: string
}

/** An informational finding about a file. */
export interface Remark {
  readonly file: string
  readonly what: string
}

/** Counts of the files and on-disk structures that were verified in a data folder. */
export interface VerifyCounts {
  groups: number
  segments: number
  rounds: number
  frames: number
  /** Total segment bytes, excluding preallocated space. */
  bytes: number
  indexFiles: number
  patches: number
  voteSlots: number
  snapshots: number
}

/** The range of a Raft group's log. */
export interface LogExtent {
  readonly group: number
  /** Index of the entry after which the log starts. */
  readonly baseIndex: number
  /** The first offset in the log. */
  readonly baseOffset: number
  /** The log's last index, or null if damage makes it unknown. */
  readonly lastIndex: number | null
}

export class Findings {
  readonly damage: Damage[] = []
  /** Segment damage that loses no data, because a patch holds the affected entries. */
  readonly repaired: Damage[] = []
  /** Harmless findings without data loss, which the next start resolves. */
  readonly notes: Remark[] = []
  readonly notChecked: Remark[] = []
  /** The log range of every Raft group with a readable base record, in id order. */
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
