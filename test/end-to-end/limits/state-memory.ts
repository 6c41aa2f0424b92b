/** For the tests of `limits.stateBytesMax`: programs that make a node keep things, and what its account says. */
import { type Client, text } from '@millrace/client'
import type { TestCluster } from '../base/testkit.ts'

/** Makes the node keep one item for each name. The topics `jobs` and `reports` must exist. */
export type Fill = (client: Client, names: readonly string[]) => Promise<unknown>

const topic = (client: Client, name: string) => client.topic(name, { value: text })

export const openFlows: Fill = (client, ids) =>
  topic(client, 'jobs').appendMany(ids.map(id => ({ key: id, value: 'pack', partOf: { topic: 'reports', id } })))

/** Each waits for one job of the group `work`. */
export const scheduleFlows: Fill = (client, ids) =>
  inPortions(ids, id => topic(client, 'reports').schedule({ id, value: 'done', after: { group: 'work', done: 1 } }))

export const scheduleRecords: Fill = (client, ids) =>
  allEnded(ids.map(id => topic(client, 'jobs').schedule({ id, value: 'remind', delayMs: 86_400_000 })))

export const appendWithIds: Fill = (client, ids) =>
  topic(client, 'jobs').appendMany(ids.map(id => ({ id, key: id, value: 'once' })))

export const createGroups: Fill = (client, names) => inPortions(names, name => client.groups.ensure('jobs', name))

export async function inPortions(names: readonly string[], call: (name: string) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < names.length; at += 50) await allEnded(names.slice(at, at + 50).map(call))
}

/** Rejects only after all calls have ended. A refusal overtakes accepted calls, which change the account once they commit. */
async function allEnded(calls: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(calls)
  await Promise.all(calls)
}

export function namesFrom(first: number, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `order-${first + i}`)
}

/** The bytes of each kind in the account of a node. */
export async function accountOf(cluster: TestCluster, node: number = 1): Promise<Record<string, number>> {
  const page = await (await cluster.fetch(`${cluster.nodes[node - 1]!.layout.adminUrl}/metrics`)).text()
  const lines = page.matchAll(/^millrace_state_memory_bytes\{kind="(\w+)"\} (\d+)$/gm)
  return Object.fromEntries(Array.from(lines, ([, kind, bytes]) => [kind, Number(bytes)]))
}

export function sumOf(account: Record<string, number>): number {
  return Object.values(account).reduce((sum, bytes) => sum + bytes, 0)
}
