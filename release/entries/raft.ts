/** `millrace/raft`: the Raft library, with the stores that it needs on disk and in memory. */
export {
  type DataFolder,
  LogDamaged,
  LogError,
  openDataFolder,
  openSegmentedLogStore,
  openSnapshotFolder,
  openSnapshotStore,
} from '@millrace/log-store'
export { MemoryLogStore, MemorySnapshotStore } from '@millrace/log-store/memory'
export { RaftGroup } from '@millrace/raft-core'
export * from '@millrace/raft-node'
export * from '@millrace/raft-node/memory'
