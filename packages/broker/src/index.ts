export type { ResultMismatch } from '@millrace/topics/offline'
export { BackupError, type BackupErrorCode } from './backup/backup-error.ts'
export { type BackupProgress, type CreateBackupOptions, createBackup } from './backup/create-backup.ts'
export type { BackupDamage } from './backup/group-scan.ts'
export type { BackupGroup, BackupManifest } from './backup/manifest.ts'
export { type Restored, type RestoreOptions, restoreBackup } from './backup/restore-backup.ts'
export { type BackupReport, type VerifyBackupOptions, verifyBackup } from './backup/verify-backup.ts'
export { type Address, formatAddress, parseAddress } from './config/address.ts'
export { type ConfigSources, loadConfig } from './config/load-config.ts'
export { type MachineNode, machineNodes } from './config/machine-nodes.ts'
export { nearestName } from './config/nearest-name.ts'
export type { ClusterNodeConfig, LimitsConfig, LogLevel, NodeConfig } from './config/node-config.ts'
export type { IdleOptions } from './node/idle-options.ts'
export {
  type InitOptions,
  initCluster,
  initJoiningNode,
  initNode,
  initOrJoin,
  type JoinOptions,
} from './node/init-node.ts'
export type { RunningNode } from './node/running-node.ts'
export { type ServeHooks, serveNode } from './node/serve-node.ts'
export { type Broker, type StartBrokerOptions, startBroker } from './node/start-broker.ts'
export { type RecoverOptions, type Recovery, recoverNode } from './recovery/recover-node.ts'
export type { SurvivingGroup } from './recovery/survivor.ts'
export { newClusterId } from './storage/cluster-id.ts'
export { StartError, type StartErrorCode } from './support/start-error.ts'
export { formatDuration, formatSize, parseDuration, parseSize } from './text/quantity.ts'
