/** Small auxiliary files in the data folder, each replaced atomically. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { nodeDisk } from '@millrace/log-store'
import type { NotesFile } from '@millrace/topics'
import { readIfExists, writeDurably } from '../../base/support/durable-file.ts'

export const NOTES = {
  /** The file in which retention tracks the age of records. Deleting it only makes records stay longer. */
  recordAges: 'record-ages.json',
  /**
   * The file with the Raft group id up to which this node has created its initial replicas. Without it, the node may
   * skip a new partition that was moved away meanwhile, which may then lack the quorum to elect its first leader.
   */
  noticedGroups: 'noticed-groups',
  /**
   * Hash of the first administrator's token, until it is in the catalogue. Deleting the file earlier leaves no
   * administrator.
   */
  firstIdentity: 'first-identity',
  /**
   * Cached OpenID signing keys. Without the file, a node that starts during a provider outage rejects that provider's
   * tokens.
   */
  providerKeys: 'openid-keys.json',
  /** The id under which an older copy of a data folder joins again, until the cluster has assigned it replicas. */
  nextFolder: 'next-folder',
} as const

export function notesIn(dataDir: string, name: string): NotesFile {
  return {
    load: () => readIfExists(join(dataDir, name)),
    save: text => writeDurably(dataDir, name, text),
  }
}

/** Deletes a file durably, if it exists. */
export async function removeNotes(dataDir: string, name: string): Promise<void> {
  await rm(join(dataDir, name), { force: true })
  await nodeDisk.syncFolder(dataDir)
}

export function notesInMemory(text: string): NotesFile {
  let current = text
  return {
    load: async () => current,
    save: async changed => {
      current = changed
    },
  }
}
