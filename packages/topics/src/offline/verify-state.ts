/**
 * Checks the checkpoints of a node that is not running: the structure of the LMDB file, the checksum of every value,
 * the values of every group as a whole, and each checkpoint against its log. Changes nothing. Reads without the LMDB
 * library, which a damaged file could crash or mislead.
 */

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { AppliedPosition } from '@millrace/raft-node'
import { BIRTH_INDEX } from '@millrace/raft-node'
import { CHECKSUM_BYTES, CheckpointCheck } from '../checkpoints/checkpoint-entries.ts'
import { GROUP_BYTES, groupOfKey } from '../checkpoints/lmdb-keys.ts'
import { COPY_FOLDER, DATA_FILE, DROP_MARKER, LOCK_FILE } from '../checkpoints/lmdb-lock-file.ts'
import type { StateEntry } from '../checkpoints/state-store.ts'
import { StateStoreError } from '../checkpoints/state-store.ts'
import { verifyLmdbFile } from './verify-lmdb.ts'

export const STATE_FOLDER = 'state'

/** Where the log of a group begins and ends on this node. */
export interface LogExtent {
  readonly group: number
  /** The log begins after this entry; the state up to it is only in a checkpoint. */
  readonly baseIndex: number
  /** The log's last index; null if its end cannot be read. */
  readonly lastIndex: number | null
}

/** Data that has changed since it was written, or that contradicts the rest of the folder. */
export interface StateDamage {
  /** The damaged file, relative to the data folder. */
  readonly file: string
  /** Position of the damaged structure in the file, in bytes; 0 for the file as a whole. */
  readonly position: number
  readonly what: string
  /** The consequences of the damage, and the remedy. */
  readonly advice: string
}

export interface StateReport {
  readonly counts: { readonly checkpoints: number; readonly values: number; readonly valueBytes: number }
  readonly damage: readonly StateDamage[]
  readonly notes: readonly { readonly file: string; readonly what: string }[]
  readonly notChecked: readonly { readonly file: string; readonly what: string }[]
}

type OnEntry = (group: number, entry: StateEntry) => void

/**
 * @param dataFolder data folder of a node, locked by the caller
 * @param logs logs of the groups whose base record can be read
 * @param onEntry gets a view of each intact entry
 * @throws the system's error when a file exists and cannot be read
 */
export function verifyState(dataFolder: string, logs: readonly LogExtent[], onEntry?: OnEntry): StateReport {
  return new StateVerification(dataFolder, logs, onEntry).run()
}

class StateVerification {
  readonly #dataFolder: string
  readonly #onEntry: OnEntry | undefined
  readonly #logs: ReadonlyMap<number, LogExtent>
  readonly #counts = { checkpoints: 0, values: 0, valueBytes: 0 }
  readonly #damage: StateDamage[] = []
  readonly #notes: { file: string; what: string }[] = []
  readonly #notChecked: { file: string; what: string }[] = []
  /** Groups with a checkpoint, damaged or not. */
  readonly #found = new Set<number>()
  #isFileWhole = true
  #current:
    | { readonly group: number; readonly check: CheckpointCheck; readonly position: number; isWhole: boolean }
    | undefined

  constructor(dataFolder: string, logs: readonly LogExtent[], onEntry: OnEntry | undefined) {
    this.#onEntry = onEntry
    this.#dataFolder = dataFolder
    this.#logs = new Map(logs.map(log => [log.group, log]))
  }

  run(): StateReport {
    const names = namesIn(join(this.#dataFolder, STATE_FOLDER))
    for (const name of names ?? [])
      if (name !== DATA_FILE && name !== LOCK_FILE && name !== COPY_FOLDER && !DROP_MARKER.test(name))
        this.#notChecked.push({ file: `${STATE_FOLDER}/${name}`, what: 'not a file of the checkpoints' })
    const isFile = names?.includes(DATA_FILE) === true
    const isUsed = isFile && this.#verifyFile()
    this.#endGroup()
    if (this.#isFileWhole) this.#verifyMissing(isUsed)
    return { counts: this.#counts, damage: this.#damage, notes: this.#notes, notChecked: this.#notChecked }
  }

  #verifyFile(): boolean {
    return verifyLmdbFile(join(this.#dataFolder, STATE_FOLDER, DATA_FILE), {
      damaged: (position, what) => {
        this.#isFileWhole = false
        this.#damaged(position, what, this.#adviceForFile())
      },
      value: (key, value, position) => this.#value(key, value, position),
    })
  }

  #value(key: Buffer, value: Buffer, position: number): void {
    this.#counts.values++
    this.#counts.valueBytes += value.length
    if (key.length < GROUP_BYTES) {
      this.#damaged(position, `key ${key.toString('hex')} is of no group`, this.#adviceForFile())
      return
    }
    const group = groupOfKey(key)
    if (this.#current?.group !== group) {
      this.#endGroup()
      this.#current = { group, check: new CheckpointCheck(group), position, isWhole: true }
      this.#counts.checkpoints++
      this.#found.add(group)
    }
    const current = this.#current!
    const fault = refusalOf(() => current.check.add(key.subarray(GROUP_BYTES), value))
    if (fault === undefined) {
      this.#onEntry?.(group, { key: key.subarray(GROUP_BYTES), value: value.subarray(CHECKSUM_BYTES) })
      return
    }
    current.isWhole = false
    this.#damaged(position, fault, this.#adviceForGroup(group))
  }

  /** Ends the verification of a Raft group's checkpoint, after its last value. */
  #endGroup(): void {
    const current = this.#current
    this.#current = undefined
    if (current?.isWhole !== true) return
    const { group, check, position } = current
    let applied: AppliedPosition | undefined
    const fault = refusalOf(() => {
      applied = check.end()
    })
    if (fault !== undefined) this.#damaged(position, fault, this.#adviceForGroup(group))
    else if (applied !== undefined) this.#compareWithLog(group, applied, position)
  }

  #compareWithLog(group: number, applied: AppliedPosition, position: number): void {
    const log = this.#logs.get(group)
    if (log === undefined) {
      this.#notes.push({ file: FILE, what: `a checkpoint of group ${group}, of which there is no log here` })
    } else if (applied.index < log.baseIndex) {
      const what = `state of group ${group}: it is of entry ${applied.index}, the log starts after entry ${log.baseIndex}`
      this.#damaged(position, what, REPLACE)
    } else if (log.lastIndex !== null && applied.index > log.lastIndex) {
      const what = `the checkpoint of group ${group} is of entry ${applied.index}, the log ends at ${log.lastIndex}`
      this.#notes.push({ file: FILE, what })
    }
  }

  /** Groups whose log was trimmed need a checkpoint. */
  #verifyMissing(isUsed: boolean): void {
    const needed = [...this.#logs.values()].filter(({ baseIndex }) => baseIndex > BIRTH_INDEX)
    for (const { group, baseIndex } of needed) {
      if (this.#found.has(group)) continue
      this.#damaged(0, `no checkpoint of group ${group}, whose log starts after entry ${baseIndex}`, REPLACE)
    }
    if (!isUsed && this.#logs.size > 0 && needed.length === 0)
      this.#notes.push({
        file: FILE,
        what: 'there are no checkpoints; the next start replays the logs from their start',
      })
  }

  #adviceForFile(): string {
    const cut = [...this.#logs.values()].filter(({ baseIndex }) => baseIndex > BIRTH_INDEX).map(({ group }) => group)
    if (cut.length === 0) return 'no record is lost: start the node, it sets this file aside and replays its logs'
    return `records are in the log, but the logs of groups ${cut.join(', ')} were trimmed: start the node, which sets this file aside, and uses a complete snapshot of the group on its disk or the state of another replica`
  }

  #adviceForGroup(group: number): string {
    const log = this.#logs.get(group)
    if (log !== undefined && log.baseIndex > BIRTH_INDEX) return REPLACE
    return 'no record is lost: start the node, it drops this checkpoint and replays the log of the group'
  }

  #damaged(position: number, what: string, advice: string): void {
    this.#damage.push({ file: FILE, position, what, advice })
  }
}

const FILE = `${STATE_FOLDER}/${DATA_FILE}`
const REPLACE =
  'the log alone cannot restore this state: start the node, which uses a complete snapshot of the group on its disk or the state of another replica'

/** The sorted file names in a folder; null if it does not exist. */
function namesIn(folder: string): string[] | null {
  try {
    return readdirSync(folder).sort()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}

/** The message of a StateStoreError that `check` throws; undefined when it succeeds. Other errors are rethrown. */
function refusalOf(check: () => void): string | undefined {
  try {
    check()
    return undefined
  } catch (error) {
    if (error instanceof StateStoreError) return error.message
    throw error
  }
}
