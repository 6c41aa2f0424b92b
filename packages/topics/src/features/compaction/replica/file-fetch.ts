/** Copies kept files from other replicas: before a snapshot, and after damage. */

import { MillraceError } from '@millrace/record'
import { chunksOf, type KeptRequest } from '../files/kept-store.ts'
import {
  decodeManifest,
  type FoldBounds,
  fileName,
  KeptDamage,
  type KeptFile,
  type Manifest,
  satisfies,
  verified,
} from '../files/manifest.ts'

export interface FetchIo {
  readonly group: number
  /** The nodes to ask for kept files, in this order. */
  readonly nodes: readonly number[]
  readonly ask: (node: number, request: KeptRequest) => Promise<Uint8Array>
  /** Deletes the leftovers of earlier downloads of kept files, except the `wanted` files. */
  readonly prune: (wanted: readonly KeptFile[]) => Promise<void>
  readonly hasIntact: (file: KeptFile) => Promise<boolean>
  readonly write: (file: KeptFile, chunks: AsyncIterable<Uint8Array>) => Promise<void>
}

/** No replica could supply the requested kept files. */
export class NotFetched extends Error {}

/**
 * Copies a kept file from another replica, unless it is already intact here.
 * @throws NotFetched
 */
export async function fetchFile(io: FetchIo, file: KeptFile): Promise<void> {
  if (await io.hasIntact(file)) return
  const wanted = { group: io.group, file: fileName(file) }
  await fromAnyNode(io, wanted.file, node => {
    const chunks = chunksOf(file, (position, length) => io.ask(node, { ...wanted, position, length }))
    return io.write(file, verified(file, chunks))
  })
}

/** Copies the files of a replica that has compacted at least as far as `wanted` says. @throws NotFetched */
export function fetchFiles(io: FetchIo, wanted: FoldBounds): Promise<Manifest> {
  return fromAnyNode(io, `the kept files below offset ${wanted.end}`, async node => {
    const manifest = decodeManifest(await io.ask(node, { group: io.group, file: '', position: 0, length: 0 }))
    if (!satisfies(manifest, wanted)) throw new NotFetched('its files are older')
    await io.prune(manifest.files)
    const nodes = [...new Set([node, ...io.nodes])]
    for (const file of manifest.files) await fetchFile({ ...io, nodes }, file)
    return manifest
  })
}

async function fromAnyNode<T>({ nodes }: FetchIo, what: string, fetch: (node: number) => Promise<T>): Promise<T> {
  const reasons = new Map<string, readonly number[]>()
  for (const node of nodes) {
    try {
      return await fetch(node)
    } catch (error) {
      if (!(error instanceof MillraceError || error instanceof KeptDamage || error instanceof NotFetched)) throw error
      reasons.set(error.message, [...(reasons.get(error.message) ?? []), node])
    }
  }
  const listed = Array.from(
    reasons,
    ([reason, from]) => `node ${from.toSorted((a, b) => a - b).join(' and ')}: ${reason}`,
  )
  throw new NotFetched(`no other replica has sent ${what} (${listed.join('; ') || 'there is none'})`)
}
