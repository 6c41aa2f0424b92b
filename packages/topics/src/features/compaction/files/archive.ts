/** The kept files of a replica as one stream, for backups: the length of the manifest as u32, the manifest, then each file. */

import type { Frame } from '@millrace/record'
import { chunksOf, type KeptStore } from './kept-store.ts'
import {
  decodeManifest,
  encodeManifest,
  fileName,
  KeptDamage,
  type KeptFile,
  type Manifest,
  verified,
} from './manifest.ts'
import { verifiedFrames } from './stored-frames.ts'

const LENGTH_BYTES = 4
/**
 * A manifest size that suffices for a terabyte of kept files. A damaged length must not make the reader buffer the
 * whole archive.
 */
const MANIFEST_BYTES_MAX = 64 * 1_048_576

export async function* writeArchive(
  manifest: Manifest,
  contentOf: (file: KeptFile) => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const head = Buffer.concat([Buffer.alloc(LENGTH_BYTES), encodeManifest(manifest)])
  head.writeUInt32LE(head.length - LENGTH_BYTES)
  yield head
  for (const file of manifest.files) yield* contentOf(file)
}

/**
 * Verifies an archive of kept files, and passes on the frames of each.
 * @throws KeptDamage
 */
export function scanArchive(
  archive: AsyncIterable<Uint8Array>,
  onFrames: (frames: readonly Frame[]) => void,
): Promise<Manifest> {
  return readArchive(archive, async (file, content) => onFrames(await verifiedFrames(file, content)))
}

/** @throws KeptDamage if the archive of kept files is corrupt */
export async function installArchive(
  archive: AsyncIterable<Uint8Array>,
  store: KeptStore,
  group: number,
): Promise<void> {
  const manifest = await readArchive(archive, (file, content) =>
    store.write(group, fileName(file), verified(file, content)),
  )
  await store.install(group, manifest)
}

async function readArchive(
  archive: AsyncIterable<Uint8Array>,
  consume: (file: KeptFile, content: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<Manifest> {
  const chunks = archive[Symbol.asyncIterator]()
  let buffered: Buffer = Buffer.alloc(0)
  const take = async (length: number): Promise<Buffer> => {
    while (buffered.length < length) {
      const next = await chunks.next()
      if (next.done === true) throw new KeptDamage('the file is truncated')
      buffered = Buffer.concat([buffered, next.value])
    }
    const taken = buffered.subarray(0, length)
    buffered = buffered.subarray(length)
    return taken
  }
  try {
    const manifestBytes = Math.min((await take(LENGTH_BYTES)).readUInt32LE(), MANIFEST_BYTES_MAX)
    const manifest = decodeManifest(await take(manifestBytes))
    for (const file of manifest.files)
      await consume(
        file,
        chunksOf(file, (_, length) => take(length)),
      )
    if (buffered.length > 0 || (await chunks.next()).done !== true) throw new KeptDamage('bytes follow the last file')
    return manifest
  } finally {
    await chunks.return?.()
  }
}
