/** Founds a cluster over the empty folders of nodes on this machine. */
import type { NodeLayout } from './node-layout.ts'

/**
 * @returns the first administrator's token, if authentication is on
 * @throws StartError FOLDER_NOT_EMPTY and others; folders that were already initialised are kept
 */
export async function foundCluster(layouts: readonly NodeLayout[]): Promise<string | undefined> {
  // Imported lazily, so that other commands start faster.
  const { initCluster, loadConfig } = await import('@millrace/broker')
  const { adminToken } = await initCluster(layouts.map(({ configFile }) => loadConfig({ file: configFile })))
  return adminToken
}
