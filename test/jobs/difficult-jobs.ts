/** Jobs that keep their worker from answering, or end it. */
import { join } from 'node:path'
import { json } from '@millrace/client'
import { WorkerPool } from '../../packages/testkit/src/chaos/index.ts'
import { startCluster, type TestCluster, waitFor } from '../../packages/testkit/src/index.ts'
import type { DifficultJob, DifficultSettings } from './difficult-worker.ts'
import { TOPIC } from './jobs.ts'

/** Starts one worker process, which is replaced when it ends. */
function startWorker(cluster: TestCluster, group: string): WorkerPool<DifficultSettings, string> {
  const program = join(import.meta.dirname, 'difficult-worker.ts')
  const pool = new WorkerPool<DifficultSettings, string>({
    program,
    cluster,
    settings: () => ({ group }),
    isSupervised: true,
  })
  pool.spawn()
  return pool
}

/** @returns what is wrong; empty: every promise holds */
export async function runDifficultJobs(): Promise<readonly string[]> {
  await using cluster = await startCluster()
  await using client = cluster.connect()
  await client.topics.create(TOPIC, { partitions: 1 })
  const topic = client.topic(TOPIC, { value: json<DifficultJob>() })
  const problems: string[] = []
  const expect = (holds: boolean, what: string): void => void (holds || problems.push(what))

  {
    await using one = startWorker(cluster, 'blocked')
    await topic.append({ value: { name: 'short', block: 20_000 } })
    await waitFor(() => one.events().includes('start short'), { what: 'the first job', timeoutMs: 20_000 })
    await using two = startWorker(cluster, 'blocked')
    await waitFor(() => one.events().includes('done short'), { what: 'the end of a blocked job', timeoutMs: 40_000 })
    expect(two.events().length === 0, `a worker that blocked for 20 s lost its job: ${two.events()}`)
    await topic.append({ value: { name: 'long', block: 60_000 } })
    const begun = (): boolean => one.events().includes('start long') && two.events().includes('start long')
    await waitFor(begun, { what: 'the job of a silent worker at another one', timeoutMs: 90_000 })
    await waitFor(() => [one, two].some(worker => worker.events().includes('lost long')), {
      what: 'the silent worker to hear that it lost its job',
      timeoutMs: 30_000,
    })
  }

  {
    await client.groups.ensure(TOPIC, 'killed', { start: 'latest', backoffMinMs: 10, backoffMaxMs: 10 })
    const jobs = Array.from({ length: 32 }, (_, i) => ({ value: { name: `job-${i}`, exit: i === 7 } }))
    const appended = await topic.appendMany(jobs)
    await using worker = startWorker(cluster, 'killed')
    const done = (): boolean => new Set(worker.events().filter(event => event.startsWith('done '))).size === 31
    await waitFor(done, { what: 'the jobs beside one that kills', timeoutMs: 90_000 })
    const failedRecord = async () => (await client.groups.describe(TOPIC, 'killed')).partitions[0]!.failed[0]
    const isParked = async (): Promise<boolean> => {
      const record = await failedRecord()
      return record !== undefined && record.dueTime === undefined
    }
    await waitFor(isParked, { what: 'the record that kills to be parked', timeoutMs: 60_000 })
    expect((await failedRecord())?.offset === appended[7]?.offset, 'another record than the one that kills is parked')
    const deaths = worker.events().filter(event => event === 'start job-7').length
    expect(deaths === 3, `it was handed out ${deaths} times, not 3`)
  }
  return problems
}
