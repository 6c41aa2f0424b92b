import { MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import { ClusterDirectory } from '../cluster/cluster-directory.ts'
import type { ConnectionPool } from '../transport/connection.ts'
import { errorFailure } from './append-failure.ts'
import type { AppendLink } from './append-link.ts'
import { LeaderSearch } from './leader-search.ts'
import type { LinkPool } from './link-pool.ts'

const URLS = ['http://first', 'http://second']
const TIMEOUT = { ...errorFailure(new MillraceError('APPEND_TIMEOUT', 'no response')), isConnectionFailure: true }

/** The links have no `suspect`, like those of unary calls. */
function unarySearch(): LeaderSearch {
  const options = { urls: URLS, routing: 'any', callTimeoutMs: 3_000, answered() {} } as const
  const directory = new ClusterDirectory({} as ConnectionPool, options)
  const links = { open: async ({ url }: AppendLink) => ({ url }) } as unknown as LinkPool
  return new LeaderSearch({ directory, links, now: () => 0 }, 'orders', 0)
}

// The lane and the call have the same timeout, so either may notice a frozen node first.
test.each<[string, (search: LeaderSearch, link: AppendLink) => void]>([
  ['lane', (search, link) => search.suspect(link)],
  ['call', (search, link) => search.learn(TIMEOUT, link)],
])('unary appends go to the next node after the %s has timed out', async (_, timeOut) => {
  const search = unarySearch()
  const first = await search.find(0)
  timeOut(search, first)
  expect([first.url, (await search.find(0)).url]).toEqual(URLS)
})
