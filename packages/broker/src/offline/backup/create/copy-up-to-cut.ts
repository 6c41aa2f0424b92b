/** Repeats the steps of a single backup until it has a cut, or until more attempts are pointless. */
import { performance } from '@millrace/record/real-timers'
import { PATIENCE_MS } from './backup-nodes.ts'
import { type BackupRun, ROUNDS_MAX } from './backup-run.ts'
import { type CutCluster, Cutter, FOLLOW_MS, retryPauseMs, type Setback } from './cutter.ts'

/** How often one Raft group may cause each kind of setback. */
const SETBACKS_MAX: Partial<Record<Setback['kind'], number>> = { refused: 1, gap: 4, uncopied: ROUNDS_MAX }

/** @param topics undefined for all, including those that are created meanwhile */
export async function copyUpToCut(run: BackupRun, topics: ReadonlySet<number> | undefined): Promise<CutCluster> {
  const cutter = new Cutter(run, () => topics)
  const counts = new Map<string, number>()
  let endMs = performance.now() + PATIENCE_MS
  for (let failures = 0; ; failures++) {
    const [startedMs, copied] = [performance.now(), run.copies.size]
    const uncopied = await cutter.copyMissing()
    if (run.copies.size > copied) endMs += performance.now() - startedMs
    const outcome = uncopied ?? (await cutter.cut(failures))
    if (!('error' in outcome)) return outcome
    const { kind, group, error } = outcome
    const count = (counts.get(`${kind} ${group}`) ?? 0) + 1
    counts.set(`${kind} ${group}`, count)
    if (count === SETBACKS_MAX[kind] || performance.now() > endMs) throw error
    if (kind !== 'busy') run.reportProgress(`${error.message}; trying again`)
    await run.pause(retryPauseMs(outcome, failures, FOLLOW_MS))
    await cutter.follow()
  }
}
