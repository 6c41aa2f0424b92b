/** The workers of jobs. */
import { setTimeout as sleep } from 'node:timers/promises'
import { json } from '@millrace/client'
import { machineMs, type WorkerContext } from '../../base/workers.ts'
import { type DifficultJob, GROUP, type Job, type JobEvent, TOPIC } from './jobs.ts'

const FAILURES = 0.01
const MEMBERS = 2
/** Nothing is parked, however often its workers fail or die. */
const OPTIONS = { group: GROUP, attemptsMax: 1_000, deathsMax: 1_000, backoffMinMs: 20, backoffMaxMs: 200 }

/** Runs several members of the group. Each handler records when it starts and how it ends. */
export async function jobsWorker({ connect, record, signalled }: WorkerContext<JobEvent>): Promise<void> {
  const clients = Array.from({ length: MEMBERS }, () => connect())
  const workers = clients.map((client, member) =>
    client
      .topic(TOPIC, { value: json<Job>() })
      .consume({ ...OPTIONS, concurrency: 4, logFailures: false })
      .run(async ({ partition, offset, value }, { attempt, fence, signal }) => {
        const write = (type: JobEvent['type']): void =>
          record({ type, member, partition, offset, ...value, attempt, fence, atMs: machineMs() })
        write('start')
        signal.addEventListener('abort', () => write('lost'))
        await sleep(Math.random() * 100)
        const fails = Math.random() < FAILURES
        write(fails ? 'failed' : 'done')
        if (fails) throw new Error('one of a hundred')
      }),
  )
  await Promise.race([signalled('SIGTERM'), ...workers.map(({ finished }) => finished)])
  await Promise.all(clients.map(client => client.close()))
}

/** A member of the group `argument` that does what its jobs say. Its events are `start NAME`, `lost NAME` and `done NAME`. */
export function difficultWorker({ argument: group, connect, record, die }: WorkerContext<string>): Promise<void> {
  return connect()
    .topic(TOPIC, { value: json<DifficultJob>() })
    .consume({ group, concurrency: 32 })
    .run(async ({ value }, { signal }) => {
      record(`start ${value.name}`)
      signal.addEventListener('abort', () => record(`lost ${value.name}`))
      if (value.kills === true) die()
      for (const end = performance.now() + (value.blockMs ?? 0); performance.now() < end; );
      // Whatever has arrived meanwhile is heard.
      await sleep(1_000)
      if (!signal.aborted) record(`done ${value.name}`)
    }).finished
}
