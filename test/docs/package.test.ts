// @module-tag slow
/** The package `millrace` holds the manual, everything that the manual links to, and everything that it imports. */
import { execFileSync } from 'node:child_process'
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import manifest from '../../package.json' with { type: 'json' }
import { removeSourceLinks } from '../../release/scripts/source-links.mjs'
import { temporaryFolder } from '../end-to-end/base/testkit.ts'
import { linksOf } from './links.ts'

const ROOT = join(import.meta.dirname, '../..')
const FOLDERS = ['deploy', 'docs', 'examples', 'proto']

const run = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, { cwd: ROOT, encoding: 'utf8' })
const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8')

let packed: readonly string[]
let pages: readonly string[]
beforeAll(() => {
  const listing = run('npm', 'pack', '--dry-run', '--ignore-scripts', '--json')
  const [tarball] = Object.values<{ files: { path: string }[] }>(JSON.parse(listing))
  packed = tarball!.files.map(({ path }) => path)
  pages = packed.filter(file => file.endsWith('.md'))
}, 120_000)

test('has the sources of its folders, and nothing that was installed, built or stored there', () => {
  const sources = run('git', 'ls-files', '--cached', '--others', '--exclude-standard', ...FOLDERS)
    .trim()
    .split('\n')
  expect(packed.filter(file => FOLDERS.includes(file.split('/')[0]!)).toSorted()).toEqual(sources.toSorted())
})

test('has the target of every link', () => {
  using copy = temporaryFolder('packed-pages')
  for (const page of pages) cpSync(join(ROOT, page), join(copy.path, page))
  removeSourceLinks(copy.path)
  const broken = pages.flatMap(page =>
    linksOf(page, copy.path)
      .filter(({ file }) => !packed.some(each => each === file || each.startsWith(join(file, '/'))))
      .map(({ file }) => `${page}: ${file}`),
  )
  expect(broken).toEqual([])
})

test('exports every module that the manual names', () => {
  const entries = Object.keys(manifest.exports).map(path => join('millrace', path))
  const unknown = pages.flatMap(page => {
    // These sections are about other packages.
    const text = read(page).replace(/^## (Single packages|Go and Python)\n(?:(?!^## ).)*/gms, '')
    const names = text.match(/(?<=['"`])@?millrace\/[\w/-]+(?=['"`])/g) ?? []
    return names.filter(name => !entries.includes(name)).map(name => `${page}: ${name}`)
  })
  expect(unknown).toEqual([])
})

test('exports every value that the manual imports', async () => {
  const imports = pages.flatMap(page => [...read(page).matchAll(/^ *import \{([^}]+)\} from '(millrace[^']*)'/gm)])
  expect(imports.length).toBeGreaterThan(20)
  for (const [statement, list, entry] of imports) {
    const names = list!.split(',').flatMap(item => /^\s*(?!type )(\w+)/.exec(item)?.[1] ?? [])
    expect(Object.keys(await import(entry!)), statement).toEqual(expect.arrayContaining(names))
  }
})
