/**
 * The model of the guarantees: pure functions of a history. The logs give the true order, so no rule has to search for one.
 * The files in this folder and in `base` import nothing of the product.
 */
import type { History } from '../base/history.ts'
import * as appends from './appends.ts'
import { backupsShowOneMoment } from './backups.ts'
import { commitsAreReturned } from './commits.ts'
import * as groups from './groups.ts'
import type { Rule, Violation } from './guarantees.ts'
import * as keys from './keys.ts'
import * as letters from './letters.ts'
import { pausedKeysWait } from './pauses.ts'
import { nothingIsRemovedEarly, offsetsInRangeAreRead, readsAreSlices } from './reads.ts'
import * as schedules from './schedules.ts'

/** These rules hold at every moment. */
const SAFETY: readonly Rule[] = [
  appends.outcomesAreTrue,
  appends.recordsAreAsSent,
  appends.producersKeepTheirOrder,
  appends.idsAreStoredOnce,
  readsAreSlices,
  offsetsInRangeAreRead,
  nothingIsRemovedEarly,
  keys.latestIsNewest,
  keys.storedRecordsMeetTheirConditions,
  keys.refusalsHaveAReason,
  keys.erasuresCoverTheirKeys,
  keys.purgesRemoveTheBytes,
  schedules.releasesAreTimely,
  schedules.cancelledRecordsStayAway,
  groups.jobsAreAsStored,
  groups.endedJobsStayEnded,
  groups.listedJobsAreOpen,
  groups.erasedJobsAreCancelled,
  groups.locksAreExclusive,
  groups.jobsKeepTheirOrder,
  groups.seeksEndNoParkedJob,
  pausedKeysWait,
  letters.lettersFollowParkings,
  letters.waitsEndWithTheirJobs,
  commitsAreReturned,
  backupsShowOneMoment,
  appends.replicasAgree,
]

/** These rules hold once the faults are over, and the cluster has had time for its work. */
const LIVENESS: readonly Rule[] = [
  appends.atomicAppendsAreWhole,
  schedules.scheduledRecordsAreReleased,
  groups.noJobIsSkipped,
  letters.parkingsGetLetters,
]

export function violationsOf(history: History): Violation[] {
  return SAFETY.flatMap(rule => [...rule(history)])
}

export function outstandingIn(history: History): Violation[] {
  return LIVENESS.flatMap(rule => [...rule(history)])
}
