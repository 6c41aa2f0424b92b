/**
 * Recognizes folders that other machines may use as well. A lock on this machine does not stop them, so two nodes could
 * write to the same folder.
 */
import { promises as fs } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { LogError } from '../contract/log-error.ts'
import { errnoOf } from '../disk/disk.ts'

/**
 * Type numbers of statfs(2) on Linux. Network block devices (iSCSI, EBS, Ceph RBD) have a local file system and are
 * fine. Two types are missing on purpose: 9p, which containers in gVisor and WSL see instead of a local disk, and FUSE,
 * which does not reveal what is behind it.
 */
const NETWORK_FILE_SYSTEMS: ReadonlyMap<number, string> = new Map([
  [0x00006969, 'NFS'],
  [0x0000517b, 'SMB'],
  [0xff534d42, 'SMB'],
  [0xfe534d42, 'SMB'],
  [0x00c36400, 'CephFS'],
  [0x0bd00bd0, 'Lustre'],
  [0x5346414f, 'AFS'],
  [0x6b414653, 'AFS'],
  [0x73757245, 'Coda'],
  [0x01161970, 'GFS2'],
  [0x7461636f, 'OCFS2'],
])

/**
 * @param path need not exist; then the nearest existing parent folder counts
 * @throws LogError `FOLDER_NOT_WRITABLE` if the folder is known to be on a network file system
 */
export async function refuseNetworkFileSystem(path: string): Promise<void> {
  if (process.platform !== 'linux') return
  const name = NETWORK_FILE_SYSTEMS.get(await typeAt(resolve(path)))
  if (name === undefined) return
  throw new LogError(
    'FOLDER_NOT_WRITABLE',
    `${path} is on a network file system (${name}), where nodes on two machines could write to it at once. Choose a folder on a local disk or a block volume; an existing one can be copied there while no node uses it`,
  )
}

async function typeAt(path: string): Promise<number> {
  try {
    // Some file system type numbers use all 32 bits, and some systems report them as negative.
    return (await fs.statfs(path)).type >>> 0
  } catch (error) {
    if (errnoOf(error) !== 'ENOENT' || dirname(path) === path) throw error
    return typeAt(dirname(path))
  }
}
