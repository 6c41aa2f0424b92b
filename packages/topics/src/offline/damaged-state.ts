/**
 * Examines the LMDB file of a state store before it is opened, because the library crashes the process on damaged pages.
 */
import { errnoOf } from '@millrace/log-store'
import { type GroupValues, readCheckpoint } from '../checkpoints/checkpoint-entries.ts'
import { GROUP_BYTES, groupOfKey } from '../checkpoints/lmdb-keys.ts'
import { type StateEntry, StateStoreError, type StoredState } from '../checkpoints/state-store.ts'
import { type LmdbVisitor, verifyLmdbFile } from './verify-lmdb.ts'

/**
 * Checks the structure of the file. The checksums of its values are checked when a checkpoint is loaded.
 *
 * @returns the first damage; undefined if the file is intact or does not exist
 * @throws the system's error, unless it means an unreadable sector
 */
export function damageOfStateFile(path: string): string | undefined {
  let first: string | undefined
  visit(path, {
    damaged: (position, what) => {
      first ??= `byte ${position}: ${what}`
    },
    value: () => undefined,
  })
  return first
}

/** The checkpoints that a damaged file still has completely, by Raft group. Throws like {@link damageOfStateFile}. */
export function intactStates(path: string): ReadonlyMap<number, StoredState> {
  const values = new Map<number, StateEntry[]>()
  visit(path, {
    damaged: () => undefined,
    value: (key, value) => {
      if (key.length < GROUP_BYTES) return
      const group = groupOfKey(key)
      if (!values.has(group)) values.set(group, [])
      values.get(group)!.push({ key: key.subarray(GROUP_BYTES), value })
    },
  })
  const states = new Map<number, StoredState>()
  for (const [group, entries] of values) {
    const state = stateUnlessCorrupt({ all: () => entries }, group)
    if (state !== undefined) states.set(group, state)
  }
  return states
}

function stateUnlessCorrupt(values: Pick<GroupValues, 'all'>, group: number): StoredState | undefined {
  try {
    return readCheckpoint(values, group)
  } catch (error) {
    if (error instanceof StateStoreError && error.code === 'CORRUPT') return undefined
    throw error
  }
}

function visit(path: string, visitor: LmdbVisitor): void {
  try {
    verifyLmdbFile(path, visitor)
  } catch (error) {
    if (errnoOf(error) === 'EIO') visitor.damaged(0, String(error))
    else if (errnoOf(error) !== 'ENOENT') throw error
  }
}
