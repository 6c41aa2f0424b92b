/** Runs jobs in a cluster of real processes while workers and nodes are killed or restarted. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, json, MillraceError } from '@millrace/client'
import { WorkerPool } from '../../packages/testkit/src/chaos/index.ts'
import { type ClusterOptions, startCluster, type TestCluster, waitFor } from '../../packages/testkit/src/index.ts'
import { checkJobs, type JobsVerdict } from './check-jobs.ts'
import { type AppendedJob, GROUP, type Job, type JobEvent, TOPIC, TOPIC_AGE_MS, type WorkerSettings } from './jobs.ts'

export interface JobsRun {
  readonly seconds: number
  readonly jobsPerSecond: number
  readonly processes: number
  readonly membersPerProcess: number
  /** What happens every `everyMs`. */
  readonly disturb: (run: RunningJobs, round: number) => Promise<void>
  readonly everyMs: number
  /** How often `disturb` is called, however long that takes. Default: as often as fits into `seconds`. */
  readonly rounds?: number
  /** Default: three nodes. */
  readonly cluster?: ClusterOptions
}

const KEYS = 1_000
/** How long the rest of the jobs may take once nothing is disturbed any more. */
const FINISH_MS = 90_000

export interface RunningJobs {
  readonly cluster: TestCluster
  readonly pool: WorkerPool<WorkerSettings, JobEvent>
}

/** Replaces the oldest worker in even rounds, and kills a node in odd ones. */
export async function killInTurn(run: RunningJobs, round: number): Promise<void> {
  if (round % 2 === 0) {
    await run.pool.workers.find(({ killedMs }) => killedMs === undefined)!.kill()
    await run.pool.start(1)
    return
  }
  const node = run.cluster.nodes[((round - 1) / 2) % run.cluster.nodes.length]!
  await node.crash()
  await node.start()
  await run.cluster.processes.ready()
}

/** Stops a node as an upgrade does, and starts it again. */
export async function restartInTurn({ cluster }: RunningJobs, round: number): Promise<void> {
  const node = cluster.nodes[round % cluster.nodes.length]!
  await node.stop()
  await node.start()
  await cluster.processes.ready()
}

export async function runJobs(options: JobsRun): Promise<JobsVerdict> {
  await using cluster = await startCluster(options.cluster)
  await using client = cluster.connect({ topicAgeMaxMs: TOPIC_AGE_MS })
  await client.topics.create(TOPIC, { partitions: 3 })
  if (options.cluster === undefined) await cluster.spreadLeaders(TOPIC)
  await using pool = new WorkerPool<WorkerSettings, JobEvent>({
    program: join(import.meta.dirname, 'worker-process.ts'),
    cluster,
    settings: () => ({ members: options.membersPerProcess }),
  })
  await pool.start(options.processes)
  const over = new AbortController()
  const appended = appendJobs(client.topic(TOPIC, { value: json<Job>() }), options.jobsPerSecond, over.signal)
  const endMs = performance.now() + options.seconds * 1_000
  const { rounds } = options
  const fits = (round: number): boolean =>
    rounds === undefined ? performance.now() + options.everyMs < endMs : round < rounds
  for (let round = 0; fits(round); round++) {
    await sleep(options.everyMs)
    await options.disturb({ cluster, pool }, round)
  }
  await sleep(Math.max(0, endMs - performance.now()))
  over.abort()
  const jobs = await appended
  const isDone = async (): Promise<boolean> => {
    try {
      const { partitions } = await client.groups.describe(TOPIC, GROUP)
      return partitions.every(({ leaderNode, unsettled }) => leaderNode !== 0 && unsettled === 0)
    } catch (error) {
      // On a machine with other work, all nodes may be late.
      if (error instanceof MillraceError && error.retryable) return false
      throw error
    }
  }
  try {
    await waitFor(isDone, { what: 'all jobs to be done', timeoutMs: FINISH_MS })
  } catch (error) {
    const { partitions } = await client.groups.describe(TOPIC, GROUP)
    throw new Error(JSON.stringify(partitions, undefined, 1), { cause: error })
  }
  await pool.stop('SIGTERM')
  const logs = pool.workers.map((worker, process) => ({ process, killedMs: worker.killedMs, events: worker.events() }))
  return checkJobs(jobs, logs)
}

type Topic = ReturnType<Client['topic']>

/** @returns the jobs that were acknowledged */
async function appendJobs(topic: Topic, perSecond: number, signal: AbortSignal): Promise<readonly AppendedJob[]> {
  const appended: AppendedJob[] = []
  const appends: Promise<unknown>[] = []
  const startMs = performance.now()
  for (let sent = 0; !signal.aborted; ) {
    for (; sent < ((performance.now() - startMs) * perSecond) / 1_000; sent++) {
      const key = `k${Math.floor(Math.random() * KEYS)}`
      // One that is not acknowledged may be there or not: it counts only if it was handled.
      const append = topic.append({ key, value: { key, number: sent } }).then(
        place => appended.push(place),
        () => undefined,
      )
      appends.push(append)
    }
    await sleep(5)
  }
  await Promise.all(appends)
  return appended
}
