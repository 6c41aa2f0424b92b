/**
 * Checkpoints a journal file, that is, writes its frames to each Raft group's segments. Few checkpoints run
 * concurrently, since acknowledgements queue behind them on the disk. But each takes an event loop iteration, so a busy
 * node needs more concurrency to finish before the next file is full.
 */
import type { FlushScheduler } from '../resources/flush-scheduler.ts'
import type { JournalUser } from './journal-writer.ts'

const PARALLEL = { min: 2, max: 32 }

/** @param dueShare returns the fraction of the journal checkpoints that should be done by now; may exceed 1 */
export function checkpointAll(
  users: readonly Pick<JournalUser, 'checkpoint'>[],
  scheduler: Pick<FlushScheduler, 'extraSlots'>,
  dueShare: () => number,
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  let started = 0
  let done = 0
  const startMore = (): void => {
    const overdue = Math.floor(dueShare() * users.length) - done
    const parallel = Math.min(Math.max(PARALLEL.min, overdue), PARALLEL.max, users.length - done)
    scheduler.extraSlots = Math.max(0, parallel - PARALLEL.min)
    while (started - done < parallel) users[started++]!.checkpoint().then(finishOne, reject)
    if (done === users.length) resolve()
  }
  const finishOne = (): void => {
    done++
    startMore()
  }
  startMore()
  return promise
}
