import { expect, test } from 'vitest'
import { FlowJobs } from '../state/flow-jobs.ts'
import { UnconfirmedFlows } from './unconfirmed-flows.ts'

test('a first job waits until its home has answered or closed its flow, for 10 s at most', () => {
  const jobs = new FlowJobs([])
  const names = ['answered', 'closed', 'silent'].map(id => ({ topic: 'reports', id }))
  jobs.appended([undefined, ...names], 0, 0)
  const flows = new UnconfirmedFlows(jobs, 0)
  expect(flows.firstOffset(0)).toBe(1)
  flows.confirm(jobs.flowOf(1)!)
  flows.changed(jobs.flowOf(1)!, 0)
  expect(flows.firstOffset(0)).toBe(2)
  jobs.forget(jobs.flowOf(2)!)
  expect(flows.firstOffset(9_999)).toBe(3)
  expect(flows.firstOffset(10_000)).toBe(Number.POSITIVE_INFINITY)
})
