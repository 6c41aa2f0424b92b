import { create } from '@bufbuild/protobuf'
import { ScheduleSchema } from '@millrace/proto'
import { NEVER_DUE_MS } from '@millrace/record'
import { expect, test } from 'vitest'
import type { RuleState } from '../state/rule-states.ts'
import { nextUnderRules } from './schedule-rules.ts'

test('a stored schedule with a generated id is forgotten after its last time, and a named one stays', () => {
  const usedUp = { times: 1, came: 1 } as RuleState
  const nextOf = (isUnnamed: boolean): number =>
    nextUnderRules(2_000, create(ScheduleSchema, { everyMs: 1_000n, rules: { times: 1, isUnnamed } }), usedUp, 1_000)
  expect([nextOf(true), nextOf(false)]).toEqual([0, NEVER_DUE_MS])
})
