import { expect, test } from 'vitest'
import { captureScope } from '../../../base/async-context.ts'
import { HandlerRun } from './current-handler.ts'
import { OpenRuns } from './open-runs.ts'

const newRun = () => new HandlerRun({}, captureScope())

test('a run that is deleted twice, or in another client, leaves the run that has its slot there', () => {
  const [runs, others] = [new OpenRuns(), new OpenRuns()]
  const [timedOut, next, foreign] = [newRun(), newRun(), newRun()]
  runs.add(timedOut)
  runs.delete(timedOut)
  runs.add(next)
  others.add(foreign)
  runs.delete(timedOut)
  runs.delete(foreign)
  expect([runs.isEmpty, others.isEmpty]).toEqual([false, false])
  runs.deleteWorker(next.worker)
  expect(runs.isEmpty).toBe(true)
})
