/**
 * Reads a kept file on other replicas while the local copy waits for its repair. A file's name includes its hash, so a
 * peer's file of that name has the same bytes, and the reader verifies them as it does local ones.
 */

import { MillraceError } from '@millrace/record'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import { DamagedRange, FileReader } from '../files/file-reader.ts'
import type { KeptRequest } from '../files/kept-store.ts'
import type { KeptFile } from '../files/manifest.ts'

export interface PeerFiles {
  readonly ask: (node: number, request: KeptRequest) => Promise<Uint8Array>
  /** The other nodes that may have a replica, in the order in which they are asked. */
  readonly nodes: () => readonly number[]
}

/**
 * Repeats a read that met damage on one peer after the other.
 * @throws DamagedRange `damage`, if no peer can answer
 */
export async function readFromPeers<T>(
  peers: PeerFiles,
  group: number,
  damage: DamagedRange,
  read: (reader: FileReader) => Promise<T>,
): Promise<T> {
  for (const node of peers.nodes()) {
    try {
      return await read(readerOn(peers, node, group, damage.file))
    } catch (error) {
      // The repair asks the same nodes, and reports their reasons.
      if (!(error instanceof MillraceError || error instanceof DamagedRange)) throw error
    }
  }
  throw damage
}

function readerOn({ ask }: PeerFiles, node: number, group: number, file: KeptFile): FileReader {
  const { chunkBytes } = COMPACTION_LIMITS
  const read = async (_group: number, name: string, position: number, length: number): Promise<Uint8Array> => {
    const chunks: Uint8Array[] = []
    for (let at = 0; at < length; at += chunkBytes) {
      const request = { group, file: name, position: position + at, length: Math.min(chunkBytes, length - at) }
      chunks.push(await ask(node, request))
    }
    return Buffer.concat(chunks)
  }
  return new FileReader({ read }, group, file)
}
