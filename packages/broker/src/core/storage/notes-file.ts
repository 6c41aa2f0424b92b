/** Small files of notes in the data folder, each replaced as a whole. */
import { join } from 'node:path'
import type { NotesFile } from '@millrace/topics'
import { readIfExists, writeDurably } from '../../base/support/durable-file.ts'

export const NOTES = {
  /** If it is deleted, records are kept for longer. */
  recordAges: 'record-ages.json',
  /** If it is deleted, the node does not begin partitions that were moved away before it could. */
  noticedGroups: 'noticed-groups',
  /** Hash of the first administrator's token, until it is in the catalogue. If it is deleted before, there is none. */
  firstIdentity: 'first-identity',
  /** If it is deleted, a node that starts while an OpenID provider is away accepts none of its tokens until it is back. */
  providerKeys: 'openid-keys.json',
} as const

export function notesIn(dataDir: string, name: string): NotesFile {
  return {
    load: () => readIfExists(join(dataDir, name)),
    save: text => writeDurably(dataDir, name, text),
  }
}

/** For nodes in memory. */
export function notesInMemory(text: string): NotesFile {
  let current = text
  return {
    load: async () => current,
    save: async changed => {
      current = changed
    },
  }
}
