/** Jobs that keep their worker from answering, or end it. */
import assert from 'node:assert/strict'
import { json } from '@millrace/client'
import { waitFor } from '../../../end-to-end/base/testkit.ts'
import type { ClusterEvent } from '../base/parts.ts'
import { type Stage, until } from '../base/stage.ts'
import { Workers } from '../base/workers.ts'
import { type DifficultJob, TOPIC } from '../workloads/jobs/jobs.ts'

export const difficultJobs: ClusterEvent = async stage => {
  await stage.client.topics.create(TOPIC, { partitions: 1 })
  await block(stage)
  await kill(stage)
}

/** A worker that blocks for 20 s keeps its job, and one that blocks for a minute loses it. */
async function block(stage: Stage): Promise<void> {
  const topic = stage.client.topic(TOPIC, { value: json<DifficultJob>() })
  const workers = new Workers<string>(stage, 'difficult', 2, 'blocked')
  await topic.append({ value: { name: 'short', blockMs: 20_000 } })
  await until('the job to be settled', () => workers.events.includes('done short'))
  await stage.untilSettled(TOPIC, 'blocked')
  assert.deepEqual(workers.events, ['start short', 'done short'])
  await topic.append({ value: { name: 'long', blockMs: 60_000 } })
  const isTakenOver = (): boolean => workers.all.every(({ events }) => events.includes('start long'))
  await waitFor(() => isTakenOver() && workers.events.includes('lost long'), { what: 'a takeover', timeoutMs: 120_000 })
  await workers.stop('SIGKILL')
  assert.deepEqual(workers.failures, [])
}

/** A job that kills its workers is parked after the third, and the jobs beside it are done. */
async function kill(stage: Stage): Promise<void> {
  const { groups } = stage.client
  await groups.ensure(TOPIC, 'killed', { start: 'latest', backoffMinMs: 10, backoffMaxMs: 10 })
  const jobs = Array.from({ length: 32 }, (_, at) => ({ value: { name: `job-${at}`, kills: at === 7 } }))
  const appended = await stage.client.topic(TOPIC, { value: json<DifficultJob>() }).appendMany(jobs)
  const workers = new Workers<string>(stage, 'difficult', 1, 'killed')
  await until('the other jobs', () => new Set(workers.events.filter(event => event.startsWith('done '))).size === 31)
  await until('the parking', async () => (await groups.find(TOPIC, 'killed', appended[7]!)).state === 'parked')
  assert.equal(workers.events.filter(event => event === 'start job-7').length, 3)
  assert.deepEqual(workers.failures, [])
}
