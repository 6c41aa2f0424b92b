import { expect, test } from 'vitest'
import { type ResumePoint, ResumeSearch } from './resume-point.ts'

/** Each letter is a record, and each dot an offset whose record was removed. */
function search(source: string, target: string): ResumePoint {
  const found = new ResumeSearch([...target.replace(/^.*\./, '')], target.length, 0)
  for (const [offset, digest] of [...source].entries()) if (digest !== '.') found.push({ offset, digest })
  return found.result
}

test.each([
  ['a whole source', 'abcde', 'abc', 3],
  ['equal records in a whole source', 'xxxxxx', 'xxx', 3],
  ['a finished copy', 'abc', 'abc', 3],
  ['gaps from before the copy', '..a.b..cd', 'abc', 8],
  ['gaps that came after the copy began', 'a..de', 'abcd', 4],
  ['retention that moved in the source', '..cde', 'abc', 3],
  ['retention that moved in the target', 'abcde', '..c', 3],
  ['equal records after a distinct one', '...axxxx', 'axx', 6],
  ['a source that is much longer than the compared records', 'abcdefghijk', '........ij', 10],
])('resumes with %s', (_, source, target, nextOffset) => {
  expect(search(source, target)).toEqual({ type: 'found', nextOffset })
})

test.each([
  ['other records', 'abc', 'xy'],
  ['another record before the last one', 'abcd', 'axc'],
  ['another record after a copy', 'abcd', 'abx'],
  ['a later record of the source', 'abcd', 'c'],
  ['more records than the source', 'ab', 'abc'],
  ['a last record that retention has removed from the source', '...de', 'abc'],
  ['a last record that compaction has replaced with an equal one', 'a.bcx', 'ax'],
  ['a last record whose equal follows uncopied ones', '...b.x', 'acx'],
])('finds no end for a target with %s', (_, source, target) => {
  expect(search(source, target)).toEqual({ type: 'missing' })
})

test('does not guess among equal records if the source has lost its beginning', () => {
  expect(search('..xxxx', 'xxx')).toEqual({ type: 'ambiguous' })
})
