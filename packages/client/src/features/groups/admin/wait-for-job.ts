/** Implements `groups.wait()`. */
import { checkNumber, isInRange, MillraceError } from '@millrace/record'
import { abortWith, cancelled, sleep } from '../../../base/cancellation.ts'
import { timeLimit } from '../../../base/running-clock.ts'
import type { ClusterDirectory } from '../../../cluster/cluster-directory.ts'
import type { CallOptions } from '../../../cluster/topic-admin.ts'
import { isTransient } from '../../../transport/rpc-error.ts'
import { type FoundRecord, followRecord, type RecordName } from './found-record.ts'
import { type GroupName, type LatestOf, locateJob } from './located-job.ts'

/** Options of `groups.wait()`. */
export interface WaitOptions extends CallOptions {
  /** The wait fails with WAIT_TIMEOUT after this time, and the job goes on. Default 60 s. */
  readonly timeoutMs?: number | undefined
}

const TIMEOUT_MS = 60_000
const RETRY_MS = 200

export async function waitForJob(
  directory: ClusterDirectory,
  name: GroupName,
  record: RecordName | LatestOf,
  { timeoutMs = TIMEOUT_MS, signal: given }: WaitOptions,
): Promise<void> {
  const controller = new AbortController()
  const { signal } = controller
  let last: FoundRecord | undefined
  /** The error of the last request, if it has failed. */
  let cause: MillraceError | undefined
  const withRetries = async <R>(attempt: () => Promise<R>): Promise<R> => {
    for (; ; await sleep(RETRY_MS, signal)) {
      try {
        const answer = await attempt()
        cause = undefined
        return answer
      } catch (error) {
        if (signal.aborted) throw cancelled(signal)
        const isTemporary = error instanceof MillraceError && (isTransient(error) || error.code === 'UNKNOWN_GROUP')
        if (!isTemporary || directory.isClosed) throw error
        cause = error
      }
    }
  }
  const limit = timeLimit(checkNumber('timeoutMs', timeoutMs), () => {
    const why = cause?.message ?? (last ? stateText(last) : 'no node has answered')
    const message = `the job has not ended in group ${name.group} of ${name.topic} within ${timeoutMs} ms: ${why}`
    controller.abort(
      new MillraceError('WAIT_TIMEOUT', message, { cause, details: { ...name, ...(last && { state: last.state }) } }),
    )
  })
  const stop = abortWith(controller, [given])
  try {
    const job = await withRetries(() => locateJob(directory, name, record, signal, timestampOf(record)))
    if (job !== undefined) for await (const found of followRecord(() => withRetries(job.find), signal)) last = found
    if (last === undefined || !('outcome' in last) || last.outcome !== 'done') throw notDone(name, last)
  } finally {
    stop()
    limit.cancel()
  }
}

/** The result of `append` has the time of the append, and so has a received record. */
function timestampOf(record: RecordName | LatestOf): number | undefined {
  const timestamp = (record as { readonly timestamp?: unknown } | undefined)?.timestamp
  return isInRange('time', timestamp) ? timestamp : undefined
}

/** @param found undefined if the key has no job */
function notDone(name: GroupName, found: FoundRecord | undefined): MillraceError {
  const failure = (what: string, details: Readonly<Record<string, string>>): MillraceError =>
    new MillraceError('JOB_NOT_DONE', `group ${name.group} of ${name.topic}: ${what}`, {
      details: { ...name, ...details },
    })
  if (found === undefined)
    return failure('the key has no job; one that is still scheduled, or has left the log, does not count', {
      state: 'none',
    })
  const { state } = found
  if ('error' in found)
    return failure(`the job is parked${found.error && `: ${found.error}`}`, { state, error: found.error })
  const outcome = 'outcome' in found ? found.outcome : undefined
  if (state === 'removed' && outcome !== 'removed')
    return failure('the job is older than the log, or than the start of the group', {
      state,
      ...(outcome && { outcome }),
    })
  if (outcome === undefined) return failure('the job has ended, and its outcome is not known', { state })
  return failure(`the job was ${outcome === 'dropped' ? 'parked and dropped' : outcome}`, { state, outcome })
}

function stateText(found: FoundRecord): string {
  const where = 'parkedPartition' in found ? ` of partition ${found.parkedPartition}` : ''
  if ('behindParked' in found)
    return `it waits behind the parked job at offset ${found.behindParked}${where}, until groups.retry or groups.drop`
  return `it is ${found.state}${'paused' in found ? ', and its key is paused' : ''}`
}
