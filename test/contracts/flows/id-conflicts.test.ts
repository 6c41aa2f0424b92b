/** An acknowledgement fails if the home of its last record would discard that record. */
import { connect, text } from '@millrace/client'
import { describe, expect, onTestFinished, test } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'

describe.each([
  { where: 'on the node of the job', count: 1 },
  { where: 'on another node', count: 2 },
])('with the home $where', ({ count }) => {
  async function start() {
    const nodes = await startMemoryNodes(count)
    const client = connect(nodes[0]!.url)
    onTestFinished(async () => {
      await client.close()
      await Promise.all(nodes.map(node => node.close()))
    })
    for (const name of ['files', 'rows', 'reports'])
      await client.topics.create(name, { partitions: name === 'rows' ? 1 : count, replication: 1 })
    await client.groups.ensure('rows', 'import')
    const topic = (name: string) => client.topic(name, { value: text })
    const hasReplica = (node: (typeof nodes)[number], name: string, at: number) =>
      node.topics.partition(name, at) !== undefined
    const jobNode = nodes.find(node => hasReplica(node, 'files', 0))!
    const isHomeThere = (id: string) => hasReplica(jobNode, 'reports', jobNode.topics.results.homeOf('reports', id))
    const flow = { topic: 'reports', id: [...'abcdefgh'].find(id => isHomeThere(id) === (count === 1))! }
    const last = { id: flow.id, value: 'done', after: { group: 'import' } }
    return {
      client,
      flow,
      schedule: (key?: string) => topic('reports').schedule({ ...last, key, after: { ...last.after, jobs: 1 } }),
      /** Acknowledges a job with the flow's last record and one child. */
      async split(): Promise<void> {
        const answer = Promise.withResolvers<void>()
        const append = [topic('reports').record(last), topic('rows').record({ value: 'row', partOf: flow })]
        topic('files')
          .consume({ group: 'split', attemptsMax: 1, logFailures: false })
          .run((_, delivery) => delivery.ack({ append }).then(answer.resolve, answer.reject))
        await topic('files').append({ partition: 0, value: 'file' })
        await answer.promise
      },
    }
  }

  test.for(['was cancelled with its jobs', 'was scheduled with another key'])(
    'a job fails if its flow %s',
    async cause => {
      const { client, flow, schedule, split } = await start()
      await schedule(cause.includes('key') ? 'other' : undefined)
      if (cause.includes('cancelled')) await client.flows.cancel(flow, { jobs: true })
      await expect(split()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(cause) })
      const job = await client.groups.find('files', 'split', { partition: 0, offset: 0 })
      expect(job).toMatchObject({ state: 'parked', error: expect.stringContaining(cause) })
      expect((await client.topics.describe('rows')).partitions[0]).toMatchObject({ highWatermark: 0 })
    },
  )

  test('a last record without a conflict starts its flow once', async () => {
    const { client, flow, split } = await start()
    await split()
    await expect.poll(() => client.flows.get(flow)).toMatchObject({ state: 'waiting', after: [{ appended: 1 }] })
  })
})
