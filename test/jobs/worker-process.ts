/**
 * A process with several members of a consumer group. Each handler records when it starts and how it ends; the checker
 * reads only these events.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { json } from '@millrace/client'
import { joinRun, machineMs } from '../../packages/testkit/src/chaos/in-worker.ts'
import { GROUP, type Job, type JobEvent, TOPIC, TOPIC_AGE_MS, type WorkerSettings } from './jobs.ts'

const FAILURES = 0.01
const run = joinRun<WorkerSettings, JobEvent>()

function write(event: Omit<JobEvent, 'atMs'>): void {
  run.record({ ...event, atMs: machineMs() })
}

const clients = Array.from({ length: run.settings.members }, () => run.connect({ topicAgeMaxMs: TOPIC_AGE_MS }))
const workers = clients.map((client, at) => {
  const options = { group: GROUP, attemptsMax: 1_000, backoffMinMs: 20, backoffMaxMs: 200 }
  return client
    .topic(TOPIC, { value: json<Job>() })
    .consume(options)
    .run(
      async ({ partition, offset, value }, { attempt, fence, signal }) => {
        const place = { member: at, partition, offset, ...value, attempt, fence }
        write({ type: 'start', ...place })
        signal.addEventListener('abort', () => write({ type: 'lost', ...place }))
        await sleep(Math.random() * 10)
        const fails = Math.random() < FAILURES
        write({ type: fails ? 'failed' : 'done', ...place })
        if (fails) throw new Error('one of a hundred')
      },
      { concurrency: 4 },
    )
})
process.once('SIGTERM', async () => {
  await Promise.all(workers.map(worker => worker.stop()))
  await Promise.all(clients.map(client => client.close()))
  process.exit(0)
})
run.reportReady()
