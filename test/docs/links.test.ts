/** Relative links of the documentation point to files that exist, and their anchors to headings of those pages. */
import { execFileSync } from 'node:child_process'
import { existsSync, globSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { type Link, linksOf, proseOf } from './links.ts'

const ROOT = join(import.meta.dirname, '../..')
const PAGES = ['*.md', 'docs/**/*.md', 'packages/*/README.md', 'examples/*/README.md']

const pages = PAGES.flatMap(pattern => globSync(pattern, { cwd: ROOT })).toSorted()

/** Anchors of a page's headings: lower case, spaces as hyphens, without punctuation. */
function anchorsOf(page: string): readonly string[] {
  return [...proseOf(page).matchAll(/^#+ (.+)$/gm)].map(([, heading]) =>
    heading!
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replace(/\s/g, '-'),
  )
}

/** What is wrong with a link; undefined if it works. */
function problemOf({ file, anchor }: Link): string | undefined {
  if (!existsSync(join(ROOT, file))) return `${file} does not exist`
  if (anchor !== undefined && !anchorsOf(file).includes(anchor)) return `${file} has no heading #${anchor}`
  return undefined
}

test.each(pages)('%s has no broken links', page => {
  expect(linksOf(page).flatMap(link => problemOf(link) ?? [])).toEqual([])
})

test('the pages that sources and alerts name exist', () => {
  const grep = [
    'grep',
    '-hoE',
    'docs/[a-z0-9/-]+[.]md(#[a-z0-9-]+)?',
    '--',
    'packages',
    'proto',
    'deploy',
    'examples',
    ':!*.md',
  ]
  const targets = execFileSync('git', grep, { cwd: ROOT, encoding: 'utf8' }).trim().split('\n')
  const links = targets.map(target => target.split('#')).map(([file = '', anchor]) => ({ file, anchor }))
  expect(links.flatMap(link => problemOf(link) ?? [])).toEqual([])
})

test('the README leads to every page of the manual', () => {
  const reached = new Set(['README.md'])
  for (const page of reached) for (const { file } of linksOf(page)) if (pages.includes(file)) reached.add(file)
  expect(pages.filter(page => page.startsWith('docs/') && !reached.has(page))).toEqual([])
})

test('broken links are found', () => {
  expect(linksOf('README.md').length).toBeGreaterThan(10)
  const link = { file: 'README.md', anchor: undefined }
  expect(problemOf(link)).toBeUndefined()
  expect(problemOf({ ...link, file: 'docs/no-such-page.md' })).toContain('does not exist')
  expect(problemOf({ ...link, anchor: 'no-such-heading' })).toContain('no heading')
})
