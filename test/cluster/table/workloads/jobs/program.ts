/** Appends jobs for workers in processes of their own. Every job is done, in order for each key, by one worker at a time. */
import { json } from '@millrace/client'
import { violated } from '../../base/findings.ts'
import type { Feature } from '../../base/program.ts'
import { Workers } from '../../base/workers.ts'
import { checkJobs } from './check-jobs.ts'
import { type AppendedJob, GROUP, type Job, type JobEvent, TOPIC } from './jobs.ts'

const JOBS_PER_ROUND = 16
const KEYS = 20

export const jobs: Feature = async program => {
  const { stage } = program
  await program.createTopic(TOPIC, false, 3)
  const topic = program.client.topic(TOPIC, { value: json<Job>() })
  const workers = new Workers<JobEvent>(stage, 'jobs', 2)
  program.killers.push(() => workers.signalOldest('SIGKILL'))
  const appended: AppendedJob[] = []
  let count = 0

  const append = async (): Promise<void> => {
    const key = `k${Math.floor(Math.random() * KEYS * stage.load)}`
    appended.push(await topic.append({ key, value: { key, number: count++ } }))
  }
  program.repeat('appends of jobs', () => Promise.all(Array.from({ length: JOBS_PER_ROUND * stage.load }, append)))

  return async () => {
    await stage.untilSettled(TOPIC, GROUP)
    await workers.stop('SIGTERM')
    const logs = workers.all.map(({ killedMs, events }, process) => ({ process, killedMs, events }))
    return violated([...workers.failures, ...checkJobs(appended, logs)])
  }
}
