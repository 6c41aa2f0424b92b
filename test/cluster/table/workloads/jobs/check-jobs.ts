/**
 * Checks what workers wrote: every job was done, no key had two live owners, the jobs of a key were done in order, and
 * each job that was done twice is explained by a killed worker.
 */
import type { AppendedJob, JobEvent, WorkerLog } from './jobs.ts'

/** One run of a handler. */
interface Run {
  readonly job: string
  readonly partition: number
  readonly key: string
  readonly number: number
  readonly owner: string
  readonly fence: number
  readonly startMs: number
  readonly endMs: number
  readonly outcome: JobEvent['type'] | 'killed'
  /** When the process was killed, if it was. */
  readonly killedMs: number | undefined
}

/** What a worker has settled leaves it after a second at the latest, and is committed soon after. */
const UNCONFIRMED_MS = 3_000

export function checkJobs(appended: readonly AppendedJob[], logs: readonly WorkerLog[]): string[] {
  const runs = logs.flatMap(runsOf).sort((a, b) => a.startMs - b.startMs)
  const done = new Map<string, Run[]>()
  for (const run of runs) if (run.outcome === 'done') done.set(run.job, [...(done.get(run.job) ?? []), run])
  const violations: string[] = []
  for (const { partition, offset } of appended)
    if (!done.has(`${partition}/${offset}`)) violations.push(`job ${partition}/${offset} was never done`)
  const repeated = [...done.values()].filter(times => times.length > 1)
  for (const times of repeated) {
    for (const { job, killedMs, endMs } of times.slice(0, -1)) {
      const isExplained = killedMs !== undefined && killedMs - endMs < UNCONFIRMED_MS
      if (!isExplained)
        violations.push(
          `job ${job} was done at ${Math.round(endMs)} ms and again, and its worker was not killed soon after`,
        )
    }
  }
  return [...violations, ...orderViolations(runs)]
}

function runsOf({ process, events, killedMs }: WorkerLog): Run[] {
  const open = new Map<string, JobEvent>()
  const runs: Run[] = []
  const end = (start: JobEvent, endMs: number, outcome: Run['outcome']): void => {
    const { partition, offset, key, number, member, fence, atMs } = start
    const job = `${partition}/${offset}`
    const owner = `${process}.${member}`
    runs.push({ job, partition, key, number, owner, fence, startMs: atMs, endMs, outcome, killedMs })
  }
  for (const event of events) {
    const id = `${event.member} ${event.partition}/${event.offset} ${event.fence}`
    const start = open.get(id)
    if (event.type === 'start') open.set(id, event)
    else if (start !== undefined) {
      end(start, event.atMs, event.type)
      open.delete(id)
    }
  }
  for (const start of open.values()) end(start, killedMs ?? Number.POSITIVE_INFINITY, 'killed')
  return runs
}

/** @param runs in the order in which they started */
function orderViolations(runs: readonly Run[]): string[] {
  const violations: string[] = []
  const byKey = new Map<string, Run[]>()
  for (const run of runs) byKey.set(run.key, [...(byKey.get(run.key) ?? []), run])
  for (const [key, own] of byKey) {
    let last: Run | undefined
    const done = new Set<number>()
    for (const run of own) {
      if (last !== undefined) {
        if (last.endMs > run.startMs && last.owner !== run.owner)
          violations.push(
            `key ${key}: job ${run.job} began at ${run.owner}, and ${last.owner} had ${last.job} from ${(run.startMs - last.startMs).toFixed(1)} ms before to ${(last.endMs - run.startMs).toFixed(1)} ms after (${last.outcome})`,
          )
        if (run.partition === last.partition && run.fence < last.fence)
          violations.push(`key ${key}: the fence of job ${run.job} is lower than the one before`)
      }
      const earlier = own.find(({ number }) => number < run.number && !done.has(number))
      if (earlier !== undefined) violations.push(`key ${key}: job ${run.job} began before ${earlier.job} was done`)
      if (run.outcome === 'done') done.add(run.number)
      last = run
    }
  }
  return violations
}
