/** The continuous archive, for the `millrace backup` commands. It is not part of the public API. */
export { openArchive } from './archive.ts'
export { fetchBackup } from './fetch-backup.ts'
export { followCluster } from './follow-cluster.ts'
export { type ArchiveReport, IDLE_MS_MAX, listArchive } from './list-archive.ts'
export { pruneArchive } from './prune-archive.ts'
