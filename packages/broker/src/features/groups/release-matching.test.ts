import { create, type DescMethod } from '@bufbuild/protobuf'
import { GroupService, ReleaseMatchingRequestSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { releaseMatching } from './release-matching.ts'

type Call = Parameters<typeof releaseMatching>[2]

/**
 * Drops the one parked record of each of two partitions.
 *
 * @param stepsMax the token ends after so many inner calls
 * @param leaderless a partition that cannot be reached
 */
function drop({ stepsMax = Number.POSITIVE_INFINITY, leaderless = -1 }) {
  const dropped: number[] = []
  let steps = 0
  const access = {
    require: () => {
      if (steps >= stepsMax) throw new MillraceError('UNAUTHENTICATED', 'the token has expired')
    },
  }
  const call = async (
    method: DescMethod,
    { partition }: { partition: number },
    options: { access?: typeof access },
  ) => {
    options.access?.require()
    steps++
    if (method === GroupService.method.listOpenRecords)
      return { nodesMissing: [], records: [0, 1].map(at => ({ partition: at, record: { offset: 0n, error: '' } })) }
    if (partition === leaderless) throw new MillraceError('NO_LEADER', 'no leader')
    dropped.push(partition)
    return { released: 1, unreadTombstones: 0, overtaken: 0 }
  }
  const request = create(ReleaseMatchingRequestSchema, { topic: 'jobs', group: 'g', drop: true, recordsMax: 2 })
  const answer = releaseMatching({ call } as unknown as BrokerContext, request, { access } as unknown as Call)
  return { answer, dropped }
}

test('a token that ends during the search refuses the call, and nothing is dropped', async () => {
  const { answer, dropped } = drop({ stepsMax: 1 })
  await expect(answer).rejects.toMatchObject({ code: 'UNAUTHENTICATED', outcome: 'not_stored' })
  expect(dropped).toEqual([])
})

test('a token that ends between two partitions does not refuse the call', async () => {
  await expect(drop({ stepsMax: 2 }).answer).resolves.toEqual({
    released: 2,
    more: false,
    unreadTombstones: 0,
    overtaken: 0,
  })
})

test.for([
  [0, 'not_stored'],
  [1, 'unknown'],
] as const)('where partition %i has no leader, the outcome is %s', async ([leaderless, outcome]) => {
  await expect(drop({ leaderless }).answer).rejects.toMatchObject({ code: 'NO_LEADER', outcome })
})
