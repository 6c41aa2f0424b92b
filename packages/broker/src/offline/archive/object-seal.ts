/**
 * Protects an object of an archive against damage, and with a key also against reading and forging. Both cover the
 * object's name, so that an object counts only in its place.
 *
 *     plain:      "MRAR" 1 0                 content     SHA-256
 *     encrypted:  "MRAR" 1 1 salt key-check  ciphertext  GCM tag
 *
 * HKDF derives the AES-256 key, the nonce and the key check from the archive's key and the object's random salt.
 */
import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from 'node:crypto'
import { BackupError } from '../backup/backup-error.ts'

const MAGIC = Buffer.from('MRAR')
const FORMAT = 1
const PLAIN = 0
const ENCRYPTED = 1
const START_BYTES = MAGIC.length + 2
const SALT_BYTES = 32
const KEY_BYTES = 32
const NONCE_BYTES = 12
const CHECK_BYTES = 8
const TAG_BYTES = 16
const SHA256_BYTES = 32
const HEADER_BYTES_MAX = START_BYTES + SALT_BYTES + CHECK_BYTES
const CHUNK_BYTES = 262_144

/** Collects the content of one object after the other, and seals each in place. Large garbage would stay in memory for long. */
export class ObjectBuffer {
  /** The size of the content so far. */
  bytes = 0
  readonly capacity: number
  readonly #buffer: Buffer

  constructor(capacity: number) {
    this.capacity = capacity
    this.#buffer = Buffer.allocUnsafeSlow(HEADER_BYTES_MAX + capacity + SHA256_BYTES)
  }

  push(piece: Uint8Array): void {
    this.#buffer.set(piece, HEADER_BYTES_MAX + this.bytes)
    this.bytes += piece.length
  }

  /**
   * @param key undefined for a plain object
   * @returns the object, which is valid until the next `push`
   */
  seal(name: string, key: string | undefined): Uint8Array {
    const end = HEADER_BYTES_MAX + this.bytes
    const content = this.#buffer.subarray(HEADER_BYTES_MAX, end)
    const start = Buffer.from([...MAGIC, FORMAT, key === undefined ? PLAIN : ENCRYPTED])
    const [header, trailer] =
      key === undefined ? [start, checksum(name, [start, content])] : encrypt(name, start, content, key)
    this.bytes = 0
    this.#buffer.set(header, HEADER_BYTES_MAX - header.length)
    this.#buffer.set(trailer, end)
    return this.#buffer.subarray(HEADER_BYTES_MAX - header.length, end + trailer.length)
  }
}

/** Overwrites the content. */
function encrypt(name: string, start: Buffer, content: Buffer, key: string): readonly [header: Buffer, tag: Buffer] {
  const salt = randomBytes(SALT_BYTES)
  const { aesKey, nonce, check } = derive(key, salt)
  const header = Buffer.concat([start, salt, check])
  const cipher = createCipheriv('aes-256-gcm', aesKey, nonce).setAAD(Buffer.concat([header, Buffer.from(name)]))
  for (let at = 0; at < content.length; at += CHUNK_BYTES)
    content.set(cipher.update(content.subarray(at, at + CHUNK_BYTES)), at)
  cipher.final()
  return [header, cipher.getAuthTag()]
}

/** @throws BackupError DAMAGED, WRONG_KEY or TOO_OLD, whose message continues a sentence about the object */
export function openObject(name: string, stored: Uint8Array, key: string | undefined): Buffer {
  const object = Buffer.from(stored.buffer, stored.byteOffset, stored.length)
  if (!object.subarray(0, MAGIC.length).equals(MAGIC) || object.length < START_BYTES + SHA256_BYTES)
    throw new BackupError('DAMAGED', 'is cut off, or is not an object of an archive')
  const [format, mode] = object.subarray(MAGIC.length)
  if (format !== FORMAT)
    throw new BackupError('TOO_OLD', `has format ${format}: it is damaged, or needs a newer version`)
  if (mode === ENCRYPTED) return decrypted(name, object, key)
  const content = object.subarray(0, -SHA256_BYTES)
  if (!checksum(name, [content]).equals(object.subarray(-SHA256_BYTES))) throw damaged()
  // Otherwise anybody who can write to the store could forge an archive.
  if (key !== undefined) throw new BackupError('WRONG_KEY', 'is not encrypted; if you expect that, omit --key-file')
  return content.subarray(START_BYTES)
}

function decrypted(name: string, object: Buffer, key: string | undefined): Buffer {
  if (key === undefined) throw new BackupError('WRONG_KEY', 'is encrypted: give its key with --key-file')
  const header = object.subarray(0, HEADER_BYTES_MAX)
  if (object.length < header.length + TAG_BYTES) throw damaged()
  const { aesKey, nonce, check } = derive(key, header.subarray(START_BYTES, -CHECK_BYTES))
  if (!check.equals(header.subarray(-CHECK_BYTES))) throw new BackupError('WRONG_KEY', 'was encrypted with another key')
  const decipher = createDecipheriv('aes-256-gcm', aesKey, nonce, { authTagLength: TAG_BYTES })
  decipher.setAAD(Buffer.concat([header, Buffer.from(name)])).setAuthTag(object.subarray(-TAG_BYTES))
  const content = decipher.update(object.subarray(header.length, -TAG_BYTES))
  try {
    decipher.final()
  } catch (error) {
    throw damaged(error)
  }
  return content
}

function derive(key: string, salt: Uint8Array): Readonly<Record<'aesKey' | 'nonce' | 'check', Buffer>> {
  const bytes = Buffer.from(hkdfSync('sha256', key, salt, 'millrace-archive', KEY_BYTES + NONCE_BYTES + CHECK_BYTES))
  return {
    aesKey: bytes.subarray(0, KEY_BYTES),
    nonce: bytes.subarray(KEY_BYTES, -CHECK_BYTES),
    check: bytes.subarray(-CHECK_BYTES),
  }
}

function checksum(name: string, pieces: readonly Uint8Array[]): Buffer {
  const hash = createHash('sha256').update(`${name}\n`)
  for (const piece of pieces) hash.update(piece)
  return hash.digest()
}

function damaged(cause?: unknown): BackupError {
  return new BackupError('DAMAGED', 'is damaged, cut off, or was stored under another name', cause)
}
