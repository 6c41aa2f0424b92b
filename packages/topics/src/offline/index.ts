/** Tools for the data folder of a node that is not running, and for copies of one. */

export { COPY_FOLDER as STATE_COPY_FOLDER, DATA_FILE as STATE_FILE } from '../checkpoints/lmdb-lock-file.ts'
export { encodeStateSnapshot } from '../checkpoints/state-snapshot.ts'
export type { StateEntry } from '../checkpoints/state-store.ts'
export { loadState } from '../checkpoints/stored-state.ts'
export { installArchive, scanArchive } from '../features/compaction/files/archive.ts'
export { KEPT_FOLDER } from '../features/compaction/files/disk-kept-store.ts'
export { neededLogEnd } from '../features/compaction/files/manifest.ts'
export { controlRecordsIn } from '../features/streams/control-records.ts'
export { type ComparedResults, compareResults, type PartitionCopy, type ResultMismatch } from './compare-results.ts'
export { type CopiedResults, copiedResults, type ForgottenFlow, forgottenIn } from './copied-results.ts'
export { damageOfStateFile, intactStates } from './damaged-state.ts'
export * from './group-replay.ts'
export { LogContinuation } from './log-continuation.ts'
export { type LostFork, lostForksIn, type TopicEnds } from './lost-forks.ts'
export { markText } from './mark-text.ts'
export { cataloguePlacesOn, placementOn } from './placement.ts'
export {
  type CopiedState,
  type CrossReferences,
  copiedState,
  type MovedRecord,
  movedIn,
  type OtherCopies,
  otherCopies,
  type RestoreRule,
  reconcileGroups,
  reconcileResults,
  reconcileSchedules,
} from './reconcile-partition.ts'
export { keptFrames, type SurvivingKept, survivingKept } from './surviving-kept.ts'
export { dumpKept, ExpectedKept, type KeptItem, verifyKept } from './verify-kept.ts'
export { type LogExtent, STATE_FOLDER, type StateDamage, type StateReport, verifyState } from './verify-state.ts'
