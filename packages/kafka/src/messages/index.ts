/** The Kafka APIs that Millrace supports, with lookup by API key. */
import { CLUSTER } from './cluster.ts'
import type { Api } from './fields.ts'
import { GROUPS } from './groups.ts'
import { LOGIN } from './login.ts'
import { OFFSETS } from './offsets.ts'
import { RECORDS } from './records.ts'
import { TOPICS } from './topics.ts'

export const APIS = { ...CLUSTER, ...RECORDS, ...TOPICS, ...GROUPS, ...OFFSETS, ...LOGIN } as const

const BY_KEY: ReadonlyMap<number, Api> = new Map(Object.values(APIS).map((api): [number, Api] => [api.key, api]))

export function apiOf(key: number): Api | undefined {
  return BY_KEY.get(key)
}
