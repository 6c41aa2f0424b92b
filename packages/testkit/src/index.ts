/** Clusters of real processes and tools to disturb them, for tests. No product code imports this. */
export {
  type Exit,
  type ExtraSettings,
  LocalCluster,
  millrace,
  type NodeLayout,
  type NodeProcess,
  type WaitOptions,
  waitFor,
  writeNodeConfigs,
} from '@millrace/cli'
export { freePortRow, freePorts, type LinkState, TcpProxy } from '@millrace/raft-node/testing'
export * from './cluster-user.ts'
export * from './command-run.ts'
export * from './start-cluster.ts'
export * from './temporary-folder.ts'
