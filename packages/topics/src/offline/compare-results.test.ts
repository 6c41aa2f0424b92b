import { expect, test } from 'vitest'
import type { CatalogueContents } from '../catalogue/catalogue-state.ts'
import { compareResults } from './compare-results.ts'

test('a restore drops the reports in the homes of flows, except those of deleted topics', () => {
  const topics = [{ info: { name: 'reports', id: 2, partitions: [{ partition: 0, group: 5 }] } }]
  const catalogue = { topics, nextTopicId: 3 } as unknown as CatalogueContents
  const nothing = { lastNumber: 0, waiting: new Map(), delivered: new Map(), sources: new Map(), flows: new Map() }
  const copy = {
    group: 5,
    timeMs: 0,
    nextOffset: 0,
    forgotten: [],
    results: { ...nothing, deliveredJobs: new Map(), receivedJobs: new Map(), reportingTopics: [1, 2, 3] },
  }
  expect(compareResults(catalogue, [copy]).commands.get(5)).toEqual([
    { case: 'forgetCounts', value: { topicIds: [2n, 3n] } },
  ])
})
