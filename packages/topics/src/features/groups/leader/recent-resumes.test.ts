import { expect, test } from 'vitest'
import { RecentResumes } from './recent-resumes.ts'

const KEY = { hash: 1, digest: 'a' }

test('a resume outdates the earlier pauses of its key and group, for ten seconds', () => {
  const resumes = new RecentResumes()
  resumes.note(1, [KEY], 1_000)
  expect(resumes.isOutdated(1, { ...KEY, sinceMs: 1_000 }, 10_999)).toBe(true)
  expect(resumes.isOutdated(1, { ...KEY, sinceMs: 1_000 }, 11_000)).toBe(false)
  expect(resumes.isOutdated(1, { ...KEY, sinceMs: 1_001 }, 1_002)).toBe(false)
  expect(resumes.isOutdated(2, { ...KEY, sinceMs: 1_000 }, 1_002)).toBe(false)
  expect(resumes.isOutdated(1, { ...KEY, digest: 'b', sinceMs: 1_000 }, 1_002)).toBe(false)
})
