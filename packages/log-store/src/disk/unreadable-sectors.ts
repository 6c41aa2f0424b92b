/**
 * Treats sectors that the disk cannot read (EIO) as damaged bytes, so that everything around them can be read. All
 * stored data has checksums, so the damage is found, reported and repaired like a flipped bit.
 */
import { changedFile, type Disk, type DiskFile, errnoOf } from './disk.ts'

/** Size of the separate reads after a larger read failed: a sector of most disks, and a page of the cache. */
const CHUNK_BYTES = 4_096
/**
 * The byte value that stands in for unreadable disk sectors. Not zero, which could mean that nothing was written there.
 */
const UNREADABLE_BYTE = 0xff

export function withUnreadableSectors(disk: Disk): Disk {
  return {
    open: async (path, mode) => withChunkedFallback(await disk.open(path, mode)),
    list: path => disk.list(path),
    makeFolder: path => disk.makeFolder(path),
    rename: (from, to) => disk.rename(from, to),
    removeFile: path => disk.removeFile(path),
    removeFolder: path => disk.removeFolder(path),
    syncFolder: path => disk.syncFolder(path),
    freeBytes: path => disk.freeBytes(path),
    sizeBytes: async path => (await disk.sizeBytes?.(path)) ?? 0,
  }
}

function withChunkedFallback(file: DiskFile): DiskFile {
  return changedFile(file, {
    async read(into, position) {
      try {
        return await file.read(into, position)
      } catch (error) {
        if (errnoOf(error) !== 'EIO') throw error
        return await readInChunks(file, into, position)
      }
    },
  })
}

async function readInChunks(file: DiskFile, into: Uint8Array, position: number): Promise<number> {
  const end = Math.min(position + into.length, await file.size())
  for (let at = position; at < end; ) {
    const next = Math.min(end, at - (at % CHUNK_BYTES) + CHUNK_BYTES)
    const chunk = into.subarray(at - position, next - position)
    try {
      await file.read(chunk, at)
    } catch (error) {
      if (errnoOf(error) !== 'EIO') throw error
      chunk.fill(UNREADABLE_BYTE)
    }
    at = next
  }
  return Math.max(0, end - position)
}
