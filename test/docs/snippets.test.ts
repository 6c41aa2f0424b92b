/** Runs the program of each page against the sources. installed.test.ts repeats some with the package, on Node 22. */
import { expect, it } from 'vitest'
import { PAGES_WITH_PROGRAMS, PRINTS, programOf, runTwice } from './page-programs.ts'

const SOURCES = { project: import.meta.dirname, node: process.execPath, flags: ['--conditions=millrace-source'] }

it('the pages with an expected output have programs', () =>
  expect(PAGES_WITH_PROGRAMS).toEqual(expect.arrayContaining(Object.keys(PRINTS))))

it.for(PAGES_WITH_PROGRAMS)(
  'the TypeScript of %s runs twice, and its workers handle records',
  { tags: ['slow'] },
  page => runTwice(page, SOURCES),
)

// typescript-eslint needs an older compiler than ours. This is what its rules found in samples.
it.for(PAGES_WITH_PROGRAMS)('the TypeScript of %s leaves no promise of stop() or close() alone', page => {
  expect(programOf(page)).not.toMatch(/(?:^|=>) *\w+\.(?:stop|close)\(/m)
})
