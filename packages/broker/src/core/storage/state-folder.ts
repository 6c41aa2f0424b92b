/** Opens the state store of a data folder, and replaces its file if that is damaged. */
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { nodeDisk, retryOutOfFiles } from '@millrace/log-store'
import { openLmdbStateStore, type StateStore, StateStoreError } from '@millrace/topics'
import { damageOfStateFile, intactStates, STATE_COPY_FOLDER, STATE_FILE, STATE_FOLDER } from '@millrace/topics/offline'
import type { Logger } from 'pino'
import type { AsideStates } from './aside-states.ts'

/** LMDB's errors about the content of a file. Others, such as a lack of memory, are no reason to give the file up. */
const REFUSED_BY_LMDB = /\bMDB_(INVALID|CORRUPTED|PAGE_NOTFOUND|INCOMPATIBLE|VERSION_MISMATCH)\b/

/**
 * A damaged file is moved aside, and its intact checkpoints are copied to a new one: a replica with a trimmed log and no
 * peer has no other source. The other replicas get their states from a log, a snapshot or a peer.
 *
 * @throws StateStoreError; the system's error
 */
export async function openStateFolder(
  dataDir: string,
  aside: AsideStates,
  log: Pick<Logger, 'warn'>,
): Promise<StateStore> {
  const folder = join(dataDir, STATE_FOLDER)
  const file = join(folder, STATE_FILE)
  const opened = await retryOutOfFiles(() => damageOfStateFile(file) ?? openUnlessRefused(folder))
  if (typeof opened !== 'string') return opened
  const states = await retryOutOfFiles(() => intactStates(file))
  const copy = join(folder, STATE_COPY_FOLDER)
  await writeStates(copy, states)
  const path = await aside.keep(file)
  // Replace the file last, so that the next start finds the damage again after a crash.
  await rename(join(copy, STATE_FILE), file)
  await nodeDisk.syncFolder(folder)
  log.warn(
    `${file} is damaged (${opened}). It is now ${path}, until every replica has its state again; ${states.size} checkpoints are intact`,
  )
  return await retryOutOfFiles(() => openLmdbStateStore(folder))
}

async function writeStates(folder: string, states: ReturnType<typeof intactStates>): Promise<void> {
  await rm(folder, { recursive: true, force: true })
  const store = await retryOutOfFiles(() => openLmdbStateStore(folder))
  try {
    const commits = Array.from(states, ([group, { applied, entries }]) =>
      store.commit(group, { applied, full: true, puts: entries, deletes: [] }),
    )
    await Promise.all(commits)
  } finally {
    await store.close()
  }
}

/** @returns LMDB's reason if it refuses the file */
function openUnlessRefused(folder: string): StateStore | string {
  try {
    return openLmdbStateStore(folder)
  } catch (error) {
    const reason = error instanceof StateStoreError ? String(error.cause) : ''
    if (REFUSED_BY_LMDB.test(reason)) return reason
    throw error
  }
}
