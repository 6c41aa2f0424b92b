/** Opens the state store of a data folder, and replaces its file if that is damaged. */
import { join } from 'node:path'
import { retryOutOfFiles } from '@millrace/log-store'
import { openLmdbStateStore, type StateStore, StateStoreError } from '@millrace/topics'
import { damageOfStateFile, intactStates, STATE_FILE, STATE_FOLDER } from '@millrace/topics/offline'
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
  const path = await aside.take(file)
  log.warn(
    `${file} is damaged (${opened}). It is now ${path}, until every replica has its state again; ${states.size} checkpoints are intact`,
  )
  const store = await retryOutOfFiles(() => openLmdbStateStore(folder))
  try {
    const commits = Array.from(states, ([group, { applied, entries }]) =>
      store.commit(group, { applied, full: true, puts: entries, deletes: [] }),
    )
    await Promise.all(commits)
    return store
  } catch (error) {
    await store.close()
    const what = `${String(error)}; remove the cause, move ${path} back to ${file}, and start again`
    throw new StateStoreError('IO', -1, what, error)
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
