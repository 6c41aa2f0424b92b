/**
 * Large writes that bypass the page cache (`O_DIRECT`). Otherwise the kernel must allocate pages, copy the data there,
 * and later evict them. Tail reads come from memory and never need those pages, which cost more than the rest of the
 * write: docs/decisions/0008-how-rounds-are-written.md.
 *
 * Buffer address, position and length must be multiples of the sector size, so the bytes are first copied into aligned
 * buffers. The caller writes the remainder, which is everything on file systems without `O_DIRECT`. The writes are
 * durable like any write with `O_DSYNC`. The kernel keeps them consistent with cached reads and writes of the same
 * file.
 */
import * as fs from 'node:fs'
import { errnoOf, isOutOfFiles, SECTOR_BYTES } from './disk.ts'

const { O_RDWR, O_DSYNC, O_DIRECT } = fs.constants
/** Below this size, a copy into the page cache is cheap, and the next write to the same page finds it there. */
export const DIRECT_BYTES_MIN: number = 64 * 1024
/** Size of one aligned write buffer; longer data takes several writes. Fits a 1 MiB batch plus a round's overhead. */
const AREA_BYTES = (1024 + 64) * 1024
/**
 * Number of aligned buffers, equal to the default number of concurrent flushes. A write that finds none free uses the
 * page cache.
 */
const AREAS = 2
const WASM_PAGE_BYTES = 64 * 1024
/** Errors of file systems that lack `O_DIRECT` or need larger sectors. Nothing has been written in these cases. */
const UNSUPPORTED: ReadonlySet<string | undefined> = new Set(['EINVAL', 'ENOTSUP', 'EOPNOTSUPP'])

/** TypeScript declares `WebAssembly` only in the DOM library. */
declare const WebAssembly: {
  readonly Memory: new (size: { initial: number; maximum: number }) => { readonly buffer: ArrayBuffer }
}

let freeAreas: Uint8Array[] | undefined

/** Allocates page-aligned memory, which Node guarantees only for WebAssembly buffers. */
export function alignedMemory(bytes: number): ArrayBuffer {
  const pages = Math.ceil(bytes / WASM_PAGE_BYTES)
  return new WebAssembly.Memory({ initial: pages, maximum: pages }).buffer
}

function areas(): Uint8Array[] {
  if (freeAreas === undefined) {
    const buffer = alignedMemory(AREAS * AREA_BYTES)
    freeAreas = Array.from({ length: AREAS }, (_, at) => new Uint8Array(buffer, at * AREA_BYTES, AREA_BYTES))
  }
  return freeAreas
}

export class DirectWrites {
  readonly #cachedDescriptor: number
  #directDescriptor: number | undefined
  #isSupported = O_DIRECT !== undefined

  /** @param descriptor the file, opened with `O_DSYNC`. The caller owns and closes it */
  constructor(descriptor: number) {
    this.#cachedDescriptor = descriptor
  }

  /**
   * Writes as much as possible of the beginning of `buffers`, which are at least {@link DIRECT_BYTES_MIN} long.
   *
   * @returns the number of bytes written, which are durable; the caller writes the rest
   */
  async write(buffers: readonly Uint8Array[], position: number): Promise<number> {
    if (!this.#isSupported || position % SECTOR_BYTES !== 0) return 0
    const area = areas().pop()
    if (area === undefined) return 0
    try {
      const descriptor = this.#directDescriptor ?? (await openDirect(this.#cachedDescriptor))
      if (descriptor === 'later') return 0
      this.#directDescriptor = descriptor
      if (descriptor !== undefined) return await this.#writeAligned(descriptor, area, buffers, position)
      this.#isSupported = false
      return 0
    } finally {
      areas().push(area)
    }
  }

  async close(): Promise<void> {
    const descriptor = this.#directDescriptor
    this.#directDescriptor = undefined
    if (descriptor === undefined) return
    await new Promise<void>((resolve, reject) => {
      fs.close(descriptor, error => (error ? reject(error) : resolve()))
    })
  }

  async #writeAligned(
    descriptor: number,
    area: Uint8Array,
    buffers: readonly Uint8Array[],
    position: number,
  ): Promise<number> {
    const joined = new JoinedBuffers(buffers)
    let written = 0
    for (;;) {
      const filled = joined.fill(area)
      const length = filled - (filled % SECTOR_BYTES)
      if (length === 0) return written
      const count = await writeOnce(descriptor, area, length, position + written)
      if (count === undefined) this.#isSupported = false
      written += count ?? 0
      if (count !== length) return written
    }
  }
}

/**
 * Reopens the file with `O_DIRECT`, even if it has been renamed. Returns undefined if that is unsupported, and 'later'
 * if the process is out of file descriptors.
 */
function openDirect(cachedDescriptor: number): Promise<number | undefined | 'later'> {
  return new Promise(resolve => {
    fs.open(`/proc/self/fd/${cachedDescriptor}`, O_RDWR | O_DSYNC | O_DIRECT, (error, fd) => {
      if (error === null) resolve(fd)
      else resolve(isOutOfFiles(error) ? 'later' : undefined)
    })
  })
}

/** @returns the number of bytes written, or undefined if the file system does not support direct writes */
function writeOnce(
  descriptor: number,
  area: Uint8Array,
  length: number,
  position: number,
): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    fs.write(descriptor, area, 0, length, position, (error, count) => {
      if (error === null) resolve(count)
      else if (UNSUPPORTED.has(errnoOf(error))) resolve(undefined)
      else reject(error)
    })
  })
}

/** Reads several buffers as if they were one. */
class JoinedBuffers {
  readonly #buffers: readonly Uint8Array[]
  #buffer = 0
  #offset = 0

  constructor(buffers: readonly Uint8Array[]) {
    this.#buffers = buffers
  }

  /**
   * Copies the next bytes to the start of `area`, until it is full or the buffers end.
   * @returns the number of bytes copied
   */
  fill(area: Uint8Array): number {
    let filled = 0
    while (filled < area.length && this.#buffer < this.#buffers.length) {
      const buffer = this.#buffers[this.#buffer]!
      const chunk = buffer.subarray(this.#offset, this.#offset + area.length - filled)
      area.set(chunk, filled)
      filled += chunk.length
      this.#offset += chunk.length
      if (this.#offset < buffer.length) break
      this.#buffer++
      this.#offset = 0
    }
    return filled
  }
}
