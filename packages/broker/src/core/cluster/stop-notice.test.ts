import { StopStage } from '@millrace/proto'
import pino from 'pino'
import { expect, test } from 'vitest'
import { StopNotice } from './stop-notice.ts'

test.each([
  [StopStage.WAITING, 20_000],
  [StopStage.LEAVING, 60_000],
])('stage %d ends unless it is renewed within %d ms', (stage, limitMs) => {
  let nowMs = 5
  const notice = new StopNotice(pino({ level: 'silent' }), () => nowMs)
  notice.announce(stage, '')
  nowMs += limitMs - 1
  expect(notice.stage).toBe(stage)
  nowMs += 1
  expect(notice.stage).toBe(StopStage.UNSPECIFIED)
})
