/**
 * Reads that bypass the page cache (`O_DIRECT`). They return the bytes on the disk rather than a cached copy, and evict
 * no useful pages. Buffer address, position and length must be multiples of the sector size.
 */
import * as fs from 'node:fs'
import { alignedMemory } from './direct-writes.ts'
import { errnoOf } from './disk.ts'

const { O_RDONLY, O_DIRECT } = fs.constants
/** `O_DIRECT` alignment: the largest sector size of any disk. */
const ALIGNMENT = 4_096
const AREA_BYTES = 196_608

/** An aligned buffer for one `O_DIRECT` read at a time. While it is in use, other reads go through the page cache. */
let area: Uint8Array | undefined
let isFree = true

/**
 * Opens a second descriptor of an open file for {@link readDirect}. Undefined if that is impossible, always or at the
 * moment.
 */
export function openDirect(path: string): Promise<number | undefined> {
  if (O_DIRECT === undefined) return Promise.resolve(undefined)
  return new Promise(resolve => {
    fs.open(path, O_RDONLY | O_DIRECT, (error, fd) => resolve(error === null ? fd : undefined))
  })
}

/**
 * Fills `into` from `position`. Returns the number of bytes read (fewer at the end of the file), or undefined if a
 * direct read is not possible.
 */
export async function readDirect(fd: number, into: Uint8Array, position: number): Promise<number | undefined> {
  if (!isFree) return undefined
  isFree = false
  try {
    area ??= new Uint8Array(alignedMemory(AREA_BYTES), 0, AREA_BYTES)
    for (let filled = 0; ; ) {
      const at = position + filled
      const skipped = at % ALIGNMENT
      const wanted = Math.ceil((skipped + into.length - filled) / ALIGNMENT) * ALIGNMENT
      const length = Math.min(wanted, AREA_BYTES)
      const count = await readOnce(fd, area, length, at - skipped)
      if (count === undefined) return undefined
      const chunk = area.subarray(skipped, Math.min(count, skipped + into.length - filled))
      into.set(chunk, filled)
      filled += chunk.length
      if (filled === into.length || count < length) return filled
    }
  } finally {
    isFree = true
  }
}

function readOnce(fd: number, into: Uint8Array, length: number, position: number): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    fs.read(fd, into, 0, length, position, (error, count) => {
      if (error === null) resolve(count)
      else if (errnoOf(error) === 'EINVAL') resolve(undefined)
      else reject(error)
    })
  })
}
