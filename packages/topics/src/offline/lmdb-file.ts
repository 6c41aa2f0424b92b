/** Reads the pages of an LMDB file without the library, which may crash the process on a damaged file. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { decodeMeta, isPageSize, type LmdbMeta, META_BYTES } from '../checkpoints/lmdb-layout.ts'

export class LmdbFile {
  readonly bytes: number
  readonly #file: number

  /** @throws the system's error, such as `ENOENT` when there is no file */
  constructor(path: string) {
    this.#file = openSync(path, 'r')
    this.bytes = fstatSync(this.#file).size
  }

  /** Both LMDB meta pages and the page size according to the first one; or, as text, why they cannot be read. */
  metas(): { readonly pageBytes: number; readonly metas: readonly [LmdbMeta, LmdbMeta] } | string {
    const first = this.read(0, META_BYTES)
    if (first === null) return `it has only ${this.bytes} bytes`
    const pageBytes = decodeMeta(first).free.pad
    if (!isPageSize(pageBytes)) return `its page size is ${pageBytes}`
    const second = this.read(pageBytes, META_BYTES)
    if (second === null) return `it has only ${this.bytes} bytes`
    return { pageBytes, metas: [decodeMeta(first), decodeMeta(second)] }
  }

  /** A new buffer with `count` bytes; null when the file is too short. */
  read(position: number, count: number): Buffer | null {
    if (position + count > this.bytes) return null
    const into = Buffer.allocUnsafe(count)
    for (let filled = 0; filled < count; ) {
      const got = readSync(this.#file, into, filled, count - filled, position + filled)
      if (got === 0) return null
      filled += got
    }
    return into
  }

  close(): void {
    closeSync(this.#file)
  }
}
