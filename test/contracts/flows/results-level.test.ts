/** A cluster with an older node refuses the parts of results and flows that need a later level, and stores nothing of them. */
import { connect, type FlowInput, type GroupDelivery, text } from '@millrace/client'
import { firstValueFrom, mergeMap, take } from 'rxjs'
import { expect, onTestFinished, test } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'

const REFUSAL = /needs? feature level 12, and the cluster is at 11/
const flow = { topic: 'reports', id: 'import-7' }

test('results, appendAll, partOf, flows and rules of schedules are refused at level 11, by the SDK and over HTTP', async () => {
  const nodes = await startMemoryNodes(2, {}, { knownLevel: () => 11 })
  onTestFinished(async () => void (await Promise.all(nodes.map(node => node.close()))))
  const { url, topics } = nodes[0]!
  await expect.poll(() => nodes.map(node => node.topics.featureLevel)).toEqual([11, 11])
  for (const name of ['rows', 'reports']) await topics.create({ name, config: { partitions: 1 }, ifNotExists: false })
  await using client = connect(url)
  const [rows, reports] = [client.topic('rows', { value: text }), client.topic('reports', { value: text })]
  const post = (path: string, body: unknown) =>
    fetch(`${url}/v1/${path}`, { method: 'POST', body: JSON.stringify(body) })
  await rows.appendMany([{ value: 'for HTTP' }, { value: 'for the SDK' }])
  const taken = await post('topics/rows/groups/import/take?max=1&waitMs=10000', undefined)
  const { receipt } = ((await taken.json()) as { records: { receipt: string }[] }).records[0]!
  const lastIndexes = () => topics.replicas().map(({ handle }) => handle.status().lastIndex)
  const before = lastIndexes()

  const calls = {
    appendAll: () => client.appendAll([rows.record({ value: 'a' }), reports.record({ value: 'b' })]),
    partOf: () => rows.append({ value: 'a', partOf: flow }),
    schedule: () => reports.schedule({ id: flow.id, value: 'a', after: { group: 'import', done: 1 } }),
    get: () => client.flows.get(flow),
    cancel: () => client.flows.cancel(flow),
    finish: () => client.flows.finish(flow),
    times: () => reports.schedule({ id: 'a', value: 'a', everyMs: 60_000, times: 1 }),
    cancelAll: () => reports.schedules.cancelAll({ prefix: 'a' }),
  }
  const refused = { code: 'UNSUPPORTED', outcome: 'not_stored', message: expect.stringMatching(REFUSAL) }
  for (const [name, call] of Object.entries(calls)) await expect(call(), name).rejects.toMatchObject(refused)
  const result = { topic: 'reports', value: 'b' }
  const requests = {
    records: { records: [{ topic: 'rows', value: 'a' }, result] },
    'topics/rows/records?partOf=reports/import-7': 'a',
    'topics/reports/records?id=import-7&after=rows/import:1': 'a',
    'topics/reports/records?id=a&everyMs=1h&times=1': 'a',
    'topics/reports/flows/import-7/cancel': undefined,
    'topics/rows/groups/import/settle': { ack: [{ receipt, append: [result] }] },
  }
  for (const [path, body] of Object.entries(requests))
    expect(await (await post(path, body)).json(), path).toMatchObject({ error: refused })
  expect(lastIndexes()).toEqual(before)

  // The job is still open, and can be done without results.
  const settled = await post('topics/rows/groups/import/settle', { ack: [receipt] })
  expect(await settled.json()).toMatchObject({ settled: 1 })
  const ack = mergeMap((delivery: GroupDelivery<string>) => delivery.ack({ append: [reports.record({ value: 'b' })] }))
  await expect(firstValueFrom(rows.consume({ group: 'import' }).pipe(take(1), ack))).rejects.toMatchObject(refused)
  expect(topics.partition('reports', 0)!.core.highWatermark).toBe(0)
  expect(topics.results.progress()).toEqual([])
  await client.topics.delete('rows')
})

test('after.jobs and onParked are refused at level 15, by the SDK itself and over HTTP', async () => {
  const nodes = await startMemoryNodes(2, {}, { knownLevel: () => 15 })
  onTestFinished(async () => void (await Promise.all(nodes.map(node => node.close()))))
  const { url } = nodes[0]!
  await expect.poll(() => nodes.map(node => node.topics.featureLevel)).toEqual([15, 15])
  await using client = connect(url)
  await client.topics.create('reports', { partitions: 1 })
  const schedule = (after: FlowInput<string>['after']) =>
    client.topic('reports', { value: text }).schedule({ id: flow.id, value: 'a', after })
  const refused = { code: 'UNSUPPORTED', outcome: 'not_stored' }
  const bySdk = { ...refused, message: expect.stringContaining('after.jobs and onParked need feature level 16') }
  await expect(schedule({ group: 'g', jobs: 1 })).rejects.toMatchObject(bySdk)
  await expect(schedule({ group: 'g', done: 1, onParked: 'count' })).rejects.toMatchObject(bySdk)
  expect(await schedule({ group: 'g', done: 1, onParked: 'wait' })).toMatchObject({ state: 'waiting' })
  for (const after of ['g:jobs=1', 'g:1&onParked=count']) {
    const answer = await fetch(`${url}/v1/topics/reports/records?id=b&after=${after}`, { method: 'POST', body: 'a' })
    expect(await answer.json(), after).toMatchObject({ error: refused })
  }
})
