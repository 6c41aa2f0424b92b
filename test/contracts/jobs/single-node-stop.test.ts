/** What a worker is told when the only replica of its partition is closed. */
// @module-tag slow
import { connect, text } from '@millrace/client'
import { expect, onTestFinished, test } from 'vitest'
import { durableCluster } from '../../../packages/broker/src/testing/durable-cluster.ts'

test('a worker goes on after a restart of a single node, and ends when its topic is deleted', async () => {
  const cluster = await durableCluster(1)
  onTestFinished(() => cluster.close())
  await using client = connect((await cluster.start(1)).url)
  await client.topics.create('jobs', { partitions: 1 })
  const jobs = client.topic('jobs', { value: text })
  const handled = new Set<string>()
  const worker = jobs.consume({ group: 'workers' }).run(({ value }) => void handled.add(value))
  const ended = worker.finished.catch((error: unknown) => error)
  await jobs.append({ value: 'before' })
  await expect.poll(() => [...handled]).toEqual(['before'])
  await cluster.stop(1)
  await cluster.start(1)
  await jobs.append({ value: 'after' })
  await expect.poll(() => [...handled]).toEqual(['before', 'after'])
  await client.topics.delete('jobs')
  expect(await ended).toMatchObject({ code: 'UNKNOWN_TOPIC' })
})
