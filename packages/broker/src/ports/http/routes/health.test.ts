import { Permission } from '@millrace/proto'
import type { Topics } from '@millrace/topics'
import { expect, onTestFinished, test } from 'vitest'
import type { CallAccess } from '../../../access/call-access.ts'
import type { NodeResponse } from '../../../base/support/node-http.ts'
import { Readiness } from '../../../core/cluster/readiness.ts'
import { readyzRoute } from './health.ts'

/** What a caller with permissions for these topics gets from a node that waits for three leaders. */
async function answerTo(known: readonly string[] | undefined): Promise<unknown> {
  const waiting = [
    { topic: 'orders', partition: 0, group: 1 },
    { topic: 'payroll', partition: 0, group: 2 },
    { topic: 'payroll', partition: 1, group: 3 },
  ]
  const topics = {
    catalogue: { leaderNode: 1 },
    waitCatalogue: async () => undefined,
    list: () =>
      waiting.map(({ topic, ...place }) => ({ name: topic, partitions: [{ ...place, replicas: [{ node: 1 }] }] })),
    replicas: () =>
      waiting.map(({ group, ...replica }) => ({ ...replica, handle: { group, leaderNode: 0, status: () => ({}) } })),
  }
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const readiness = new Readiness({ nodeId: 1, topics: topics as unknown as Topics, stopping: stop.signal })
  await readiness.watch()
  const may = (need: Permission, topic = '') =>
    known !== undefined && (need === Permission.KNOWN || known.includes(topic))
  const answer = Promise.withResolvers<string>()
  const response = { writeHead: () => undefined, end: answer.resolve }
  readyzRoute({
    context: { readiness },
    access: { may, needForState: Permission.KNOWN } as CallAccess,
    response: response as unknown as NodeResponse,
  })
  return (JSON.parse(await answer.promise) as { reasons: unknown }).reasons
}

test('the reasons why a node is not ready name only topics that the caller may know', async () => {
  expect(await answerTo(['orders', 'payroll'])).toHaveLength(3)
  expect(await answerTo(['orders'])).toEqual([
    'orders/0 has no leader that this node knows',
    'partitions of topics that you may not see are not served yet: 2',
  ])
  expect(await answerTo(undefined)).toEqual(['only callers with a token see why'])
})
