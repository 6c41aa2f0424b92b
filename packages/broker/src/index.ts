export type { ResultMismatch } from '@millrace/topics/offline'
export { type Address, formatAddress, parseAddress } from './base/config/address.ts'
export { type ConfigSources, loadConfig } from './base/config/load-config.ts'
export { type MachineNode, machineNodes } from './base/config/machine-nodes.ts'
export { nearestName } from './base/config/nearest-name.ts'
export type { ClusterNodeConfig, LimitsConfig, LogLevel, NodeConfig } from './base/config/node-config.ts'
export { StartError, type StartErrorCode } from './base/support/start-error.ts'
export { formatDuration, formatSize, parseDuration, parseSize } from './base/text/quantity.ts'
export { newClusterId } from './core/storage/cluster-id.ts'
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
export { BackupError, type BackupErrorCode } from './offline/backup/backup-error.ts'
export type { BackupProgress } from './offline/backup/create/backup-run.ts'
export { type CreateBackupOptions, createBackup } from './offline/backup/create/create-backup.ts'
export type { BackupDamage } from './offline/backup/group-scan.ts'
export type { BackupGroup, BackupManifest } from './offline/backup/manifest.ts'
export { type Restored, type RestoreOptions, restoreBackup } from './offline/backup/restore-backup.ts'
export { type BackupReport, type VerifyBackupOptions, verifyBackup } from './offline/backup/verify-backup.ts'
export { type AcceptedLoss, type AcceptOptions, acceptLoss } from './offline/recovery/accept-loss.ts'
export { type RecoverOptions, type Recovery, recoverNode } from './offline/recovery/recover-node.ts'
export type { SurvivingGroup } from './offline/recovery/survivor.ts'
