/**
 * The identity file of a data folder: its cluster, its node, and the version of its format. Always replaced as a whole.
 */
import { LogError } from '../contract/log-error.ts'
import { type Disk, readWhole, replaceWhole } from '../disk/disk.ts'
import { FORMAT_VERSION, getU64, Magic, openStructure, sealStructure, setU64, startStructure } from '../files/format.ts'

export const IDENTITY_FILE_NAME = 'identity'
const FILE_BYTES = 128
const CLUSTER_ID_BYTES_MAX = 64

export interface FolderIdentity {
  /** The cluster id: 1 to 64 bytes of UTF-8. */
  readonly clusterId: string
  /** The node id must be a safe integer. */
  readonly nodeId: number
}

export function encodeIdentity(identity: FolderIdentity): Uint8Array {
  const name = new TextEncoder().encode(identity.clusterId)
  if (name.length === 0 || name.length > CLUSTER_ID_BYTES_MAX) {
    throw new RangeError(`a cluster id has 1 to ${CLUSTER_ID_BYTES_MAX} bytes, not ${name.length}`)
  }
  const bytes = new Uint8Array(FILE_BYTES)
  const view = startStructure(bytes, Magic.identity)
  view.setUint32(8, FORMAT_VERSION, true)
  view.setUint32(12, name.length, true)
  setU64(view, 16, identity.nodeId)
  bytes.set(name, 24)
  sealStructure(bytes)
  return bytes
}

/**
 * Reads a data folder's cluster id and node id, or returns null if its identity file does not exist.
 *
 * @throws LogError `IDENTITY` if the file is damaged, `FORMAT_VERSION` if the folder has another format
 */
export async function readIdentity(disk: Disk, folder: string): Promise<FolderIdentity | null> {
  const path = `${folder}/${IDENTITY_FILE_NAME}`
  const bytes = await readWhole(disk, path)
  if (bytes === null) return null
  const view = openStructure(bytes, FILE_BYTES, Magic.identity)
  if (view === 'version') throw newerFormat(path, bytes[4]!)
  if (typeof view === 'string' || bytes.length !== FILE_BYTES) {
    const fault = typeof view === 'string' ? view : 'length'
    throw new LogError(
      'IDENTITY',
      `${path} is damaged (${fault}). Nothing was changed. Restore this file from a copy of the folder`,
    )
  }
  const format = view.getUint32(8, true)
  if (format !== FORMAT_VERSION) throw newerFormat(path, format)
  const clusterId = new TextDecoder().decode(bytes.subarray(24, 24 + view.getUint32(12, true)))
  return { clusterId, nodeId: getU64(view, 16) }
}

/** Replaces the identity file atomically and durably. */
export function writeIdentity(disk: Disk, folder: string, identity: FolderIdentity): Promise<void> {
  return replaceWhole(disk, folder, IDENTITY_FILE_NAME, encodeIdentity(identity))
}

function newerFormat(path: string, format: number): LogError {
  return new LogError('FORMAT_VERSION', `${path} is of format ${format}; this version reads format ${FORMAT_VERSION}`)
}
