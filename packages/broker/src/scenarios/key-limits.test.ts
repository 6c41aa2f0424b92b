/** Limits for each key in a cluster of three, over restarts and changes of leaders. */
import { expect, onTestFinished, test } from 'vitest'
import { durableCluster } from '../testing/durable-cluster.ts'

const NODES = [1, 2, 3]

interface Answer {
  readonly records?: readonly { readonly receipt: string; readonly value: string }[]
}

test('keyConcurrency holds over a restart of all nodes', { tags: ['slow'] }, async () => {
  const cluster = await durableCluster(3)
  onTestFinished(() => cluster.close())
  const post = async (path: string, body: object | string = ''): Promise<Answer & { readonly ok: boolean }> => {
    const init = { method: 'POST', body: typeof body === 'string' ? body : JSON.stringify(body) }
    const response = await fetch(`${cluster.nodes[0]!.url}/v1/topics${path}`, init)
    return { ...((await response.json()) as Answer), ok: response.ok }
  }
  const take = async () => (await post('/jobs/groups/g/take?max=10&waitMs=2000&leaseMs=600000')).records ?? []
  await Promise.all(NODES.map(node => cluster.start(node)))
  await expect.poll(() => post('', { name: 'jobs', partitions: 1, ifNotExists: true })).toMatchObject({ ok: true })
  await post('/jobs/groups', { group: 'g', order: 'none', keyConcurrency: 2 })
  for (let i = 0; i < 4; i++) await post('/jobs/records?key=busy', `busy ${i}`)
  const held = await take()
  expect(held).toMatchObject([{ value: 'busy 0' }, { value: 'busy 1' }])
  await post('/jobs/records?key=small', 'small')

  await Promise.all(NODES.map(node => cluster.stop(node)))
  await Promise.all(NODES.map(node => cluster.start(node)))
  await expect.poll(take, { timeout: 20_000 }).toMatchObject([{ value: 'small' }])
  // More workers would not help the two records that wait.
  const pages = await Promise.all(cluster.nodes.map(async node => (await fetch(`${node!.adminUrl}/metrics`)).text()))
  expect(pages.join('').match(/^millrace_group_ready_records\{.*$/gm)).toEqual([expect.stringMatching(/ 0$/)])
  await post('/jobs/groups/g/settle', { ack: [held[0]!.receipt] })
  expect(await take()).toMatchObject([{ value: 'busy 2' }])
})
