import { expect, test } from 'vitest'
import { deviations } from './deviations.ts'

const RECORDED = { bytes: 1_000, promises: 10, systemCalls: 0.5 }

test('counts within a tenth of the recorded ones pass', () => {
  expect(deviations({ bytes: 1_100, promises: 9, systemCalls: 0.54 }, RECORDED)).toEqual([])
})

test('a loss, a gain, a count that is no number and a new workload are reported', () => {
  expect(deviations({ bytes: 1_110, promises: 8.9, systemCalls: Number.NaN }, RECORDED)).toEqual([
    expect.stringMatching(/^bytes: 1110 instead of 1000; .*--record/),
    expect.stringMatching(/^promises: 8.9 instead of 10/),
    expect.stringMatching(/^systemCalls: NaN/),
  ])
  expect(deviations(RECORDED, undefined)).toEqual([expect.stringContaining('no recorded costs')])
})
