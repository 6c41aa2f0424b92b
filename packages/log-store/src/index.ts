export { frameMisfit, isSameEntry, positionAfter } from './contract/frame-sequence.ts'
export { LogDamaged, LogError, type LogErrorCode, REPLACE_NODE_ADVICE } from './contract/log-error.ts'
export * from './contract/log-position.ts'
export * from './contract/log-store.ts'
export type * from './contract/peer-recovery.ts'
export { readPosition } from './contract/read-position.ts'
export type {
  SnapshotHead,
  SnapshotInfo,
  SnapshotReader,
  SnapshotSink,
  SnapshotStore,
} from './contract/snapshot-store.ts'
export type { SnapshotStores } from './contract/snapshot-stores.ts'
export * from './data-folder/data-folder.ts'
export type { Clock, RandomFill, Timer } from './disk/clock.ts'
export {
  type Disk,
  type DiskFile,
  type DiskOpenMode,
  errnoOf,
  isOutOfFiles,
  lacksSpace,
  listIfExists,
  readWhole,
  removeIfExists,
  replaceWhole,
  retryOutOfFiles,
  spaceLack,
} from './disk/disk.ts'
export { filesLimit } from './disk/files-limit.ts'
export { availableBytes, nodeDisk } from './disk/node-disk.ts'
export { BALLAST_FILE_NAMES } from './resources/ballast.ts'
export type { SpaceChange } from './resources/space-watch.ts'
export { openSnapshotStore, type SnapshotStoreOptions } from './snapshots/file-snapshot-store.ts'
export { openSnapshotFolder, type SnapshotFolderOptions } from './snapshots/snapshot-folder.ts'
export * from './store/segmented-log-store.ts'
