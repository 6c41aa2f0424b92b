/** An archive is a store and a key. See docs/operate/backup.md. */
import { readFile } from 'node:fs/promises'
import { errnoOf } from '@millrace/log-store'
import { TextError } from '../../base/text/text-error.ts'
import { Utf8Input } from '../../base/text/utf8-input.ts'
import { BackupError } from '../backup/backup-error.ts'
import type { ObjectStore } from './stores/object-store.ts'
import { openStore } from './stores/open-store.ts'

export interface Archive {
  readonly store: ObjectStore
  /** Undefined if the objects are not encrypted. */
  readonly key: string | undefined
}

/** HKDF does not slow down guessing, so a key must be random instead of a password. */
const KEY_FORM = /^[\x21-\x7e]{32,}$/

/** @throws BackupError INVALID_STORE */
export async function openArchive(address: string, keyFile?: string): Promise<Archive> {
  const key = keyFile === undefined ? undefined : await readKey(keyFile)
  return { store: await openStore(address, process.env), key }
}

/** A key survives a password manager and an editor, which may add a line break or a byte-order mark. */
async function readKey(file: string): Promise<string> {
  const advice = 'create a key with: openssl rand -base64 32 > archive.key'
  // The key itself may have been given instead of a file, so the messages do not repeat the name.
  const bytes = await readFile(file).catch((error: unknown) => {
    throw new BackupError('INVALID_STORE', `--key-file: the file cannot be read (${errnoOf(error)}); ${advice}`)
  })
  const key = textOf(bytes).trim()
  if (KEY_FORM.test(key)) return key
  throw new BackupError('INVALID_STORE', `--key-file: expected one line of at least 32 random characters; ${advice}`)
}

function textOf(bytes: Uint8Array): string {
  const input = new Utf8Input()
  try {
    return Buffer.concat([input.push(bytes), input.end()]).toString()
  } catch (error) {
    if (error instanceof TextError) return ''
    throw error
  }
}
