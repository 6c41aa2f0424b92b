/**
 * The first start of a restored cluster. All nodes must be restored from the same backup with the same node list, and
 * must run simultaneously once before any serves. This guards against a folder that is lost later and restored again
 * under the same cluster id: it would lack its votes and acknowledged records, but the other nodes know that they have
 * served.
 *
 * The barrier is the bootstrap of an otherwise unused Raft group, whose creation record names the backup.
 */
import { join } from 'node:path'
import type { GroupLog } from '@millrace/log-store'
import type { BootstrapOptions, RaftNode } from '@millrace/raft-node'
import { FEATURE_LEVEL } from '@millrace/record'
import { RESTORE_GROUP } from '@millrace/topics'
import { readIfExists, writeDurably } from '../../base/support/durable-file.ts'

const RESTORED_FILE = 'restored'

/**
 * Durably records which backup a data folder was restored from, by the checksum of the manifest. Also records the
 * software's feature level, because different versions may append different entries when restoring the same backup.
 */
export async function writeRestored(dataDir: string, backup: string): Promise<void> {
  await writeDurably(dataDir, RESTORED_FILE, `${backup} level ${FEATURE_LEVEL}\n`)
}

/** The backup that a folder was restored from, if any. */
export async function readRestored(dataDir: string): Promise<string | undefined> {
  return (await readIfExists(join(dataDir, RESTORED_FILE)))?.trim()
}

/**
 * Resolves when all nodes run and were restored from the same backup.
 *
 * @throws as `RaftNode.bootstrap`
 */
export function foundRestored(
  node: Pick<RaftNode, 'bootstrap'>,
  {
    clusterId,
    nodes,
    backup,
  }: { readonly clusterId: string; readonly nodes: readonly number[]; readonly backup: string },
  options: BootstrapOptions,
): Promise<GroupLog> {
  return node.bootstrap({ clusterId: `${clusterId} from ${backup}`, group: RESTORE_GROUP, nodes }, options)
}
