import { expect, test } from 'vitest'
import { alteredHistory, decideSettings, type NamedSettings } from './settings-history.ts'

/** A group from before the history, in which somebody has chosen a rate. */
const OLD: NamedSettings = {
  topic: 'mails',
  group: 'send',
  wanted: {},
  current: { ratePerSecond: '5', attemptsMax: '10' },
  defaults: { ratePerSecond: '0', attemptsMax: '10' },
  history: undefined,
  isRemembered: true,
  mayManage: false,
}
const DIFFER = expect.objectContaining({ code: 'SETTINGS_DIFFER' })

test('without the feature level, equal settings succeed and others fail', () => {
  const decide = (ratePerSecond: string) => decideSettings({ ...OLD, isRemembered: false, wanted: { ratePerSecond } })
  expect(decide('5')).toEqual({ changed: [], presumedAltered: [], history: undefined })
  expect(() => decide('6')).toThrow(DIFFER)
})

test("in an old group, a chosen value counts as an operator's, and a default gives way", () => {
  const first = decideSettings({ ...OLD, wanted: { ratePerSecond: '100', attemptsMax: '3' } })
  expect(first).toMatchObject({ changed: ['attemptsMax'], presumedAltered: ['ratePerSecond'] })
  const later = { ...OLD, history: first.history }
  const restart = decideSettings({ ...later, wanted: { ratePerSecond: '100' } })
  expect(restart).toEqual({ changed: [], presumedAltered: [], history: undefined })
  const changed = { ...later, wanted: { ratePerSecond: '50' } }
  expect(() => decideSettings(changed)).toThrow(DIFFER)
  expect(decideSettings({ ...changed, mayManage: true })).toMatchObject({ changed: ['ratePerSecond'] })
})

test("in an old group, a value that the program names too is the program's", () => {
  const { history } = decideSettings({ ...OLD, wanted: { ratePerSecond: '5' } })
  expect(decideSettings({ ...OLD, history, wanted: { ratePerSecond: '6' } }).changed).toEqual(['ratePerSecond'])
})

test('an operator may return an old group to a default before its program restarts', () => {
  const history = alteredHistory(undefined, OLD.current, OLD.defaults)
  const restart = { ...OLD, history, current: OLD.defaults, wanted: { ratePerSecond: '5' } }
  expect(decideSettings(restart).changed).toEqual([])
})
