import { afterEach, expect, test, vi } from 'vitest'
import { RateLimit } from '../base/rate-limit.ts'
import { GroupMembers } from '../group/group-members.ts'
import { replicaOn, TestCluster } from '../testing/test-cluster.ts'

const ENTRIES = 40
/** All entries together are a backlog. */
const TEXT = 'x'.repeat(20_000)

let c: TestCluster
afterEach(async () => {
  vi.restoreAllMocks()
  await c.stop()
})

test('a new replica gets old entries at a limited rate, and one that was down gets them at once', async () => {
  const after = vi.spyOn(RateLimit.prototype, 'after')
  c = await TestCluster.start({})
  const leader = await c.leader()
  const behind = c.nodeIds.find(node => node !== leader)!
  await c.kill(behind)
  for (let i = 0; i < ENTRIES; i++) await c.append(`${i}${TEXT}`)
  await c.startNode(behind)
  await c.converged(ENTRIES)
  expect(after).not.toHaveBeenCalled()
  await c.startNode(4)
  const members = new GroupMembers(c.handle(await c.leader()))
  await members.addVoter({ replica: replicaOn(4), node: 4 })
  await vi.waitUntil(() => c.machine(4).entries.length === ENTRIES, { timeout: 20_000 })
  const bytes = after.mock.calls.reduce((sum, [size]) => sum + size, 0)
  expect(bytes).toBeGreaterThan((ENTRIES * TEXT.length) / 4)
})

test('a new replica that lacks only a few entries does not wait for other transfers', async () => {
  const after = vi.spyOn(RateLimit.prototype, 'after')
  c = await TestCluster.start({})
  await c.append(TEXT)
  await c.startNode(4)
  await new GroupMembers(c.handle(await c.leader())).addVoter({ replica: replicaOn(4), node: 4 })
  await vi.waitUntil(() => c.machine(4).entries.length === 1, { timeout: 20_000 })
  expect(after.mock.calls.filter(([bytes]) => bytes >= TEXT.length)).toEqual([])
})
