import { expect, test } from 'vitest'
import { checkSessions, type Reading, type SessionsHistory } from './check-sessions.ts'

const SENT = [...'abcdefgh']

function reading(reader: string, chunks: Iterable<string>, isComplete = true): Reading {
  return { reader, chunks: [...chunks], isComplete }
}

/** A fork that inherits two chunks. */
function history(tab: Reading = reading('tab 1', SENT)): SessionsHistory {
  const readings = [tab, reading('tab 2', 'abc', false), reading('tab 2', SENT), reading('the last read', SENT)]
  const sessions = [{ name: 'chat', sent: SENT, inherited: 2, readings }]
  return { sessions, records: new Map([['chat', SENT.slice(2)]]) }
}

test('a reader that left early needs only the beginning, and the topic only what is not inherited', () => {
  expect(checkSessions(history())).toEqual([])
})

test.each([
  ['a lost chunk', 'abdefgh', 'has lost chunk 2'],
  ['a lost last chunk', 'abcdefg', 'has lost chunk 7'],
  ['a doubled chunk', 'abccdefgh', 'has chunk 2 twice'],
  ['a doubled last chunk', 'abcdefghh', 'has chunk 7 twice'],
  ['swapped chunks', 'abdcefgh', 'has chunk 3 before 2'],
  ['a changed chunk', 'abXdefgh', 'has at 2 what nobody sent: "X"'],
])('the check finds %s', (_, chunks, message) => {
  expect(checkSessions(history(reading('tab 1', chunks)))).toEqual([`chat: tab 1 ${message}`])
})

test.each<[string, Partial<SessionsHistory>, string]>([
  ['a gap before a reload', history(reading('tab 1', 'ac', false)), 'tab 1 has lost chunk 1'],
  ['a tab that never came to the end', history(reading('tab 1', 'abc', false)), 'only 2 readers'],
  ['a record that is stored twice', { records: new Map([['chat', [...'ccdefgh']]]) }, 'the topic has chunk 0 twice'],
  ['a session without records', { records: new Map() }, 'the topic has lost chunk 0'],
  ['records without a session', { records: new Map([['other', ['a']]]) }, 'records of other'],
  ['too few chunks', { sessions: [], records: new Map() }, 'too little happened'],
])('the check finds %s', (_, change, message) => {
  expect(checkSessions({ ...history(), ...change }).join('\n')).toContain(message)
})
