/** Every file that names the version agrees with the root's package.json, and the commit is that of Millrace's sources. */
import { execFileSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { FEATURE_LEVEL } from '@millrace/record'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../end-to-end/base/testkit.ts'

const ROOT = join(import.meta.dirname, '../..')
const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8')
const { version } = JSON.parse(read('package.json')) as { version: string }

test.for<[files: string, pattern: RegExp]>([
  ['{bench,release,test,packages/*,examples/*}/package.json', /^ {2}"version": "(.*)"/gm],
  ['deploy/Dockerfile', /^ARG VERSION=(.*)/gm],
  ['deploy/kubernetes/kustomization.yaml', /newTag: (.*)/g],
  ['{*,docs/**/*,examples/*/*}.md', /millrace[-:@](\d+\.\d+\.\d+(?:-\w+)?)/g],
])('the version is the same in %s', ([files, pattern]) => {
  const places = globSync(files, { cwd: ROOT }).flatMap(file =>
    Array.from(read(file).matchAll(pattern), ([, named]) => ({ file, named })),
  )
  expect(places).not.toEqual([])
  expect(places.filter(({ named }) => named !== version)).toEqual([])
})

test('the manual has a row for this release, which adds at most one feature level', () => {
  const rows = [...read('docs/operate/upgrade.md').matchAll(/^\| (\S+) \| (\d+) \|/gm)]
  expect(rows.at(-1)!.slice(1)).toEqual([version.replace('-dev', ''), String(FEATURE_LEVEL)])
  expect(FEATURE_LEVEL - Number(rows.at(-2)![2])).toBeLessThanOrEqual(1)
})

test('the commit comes from a checkout or an archive, and never from a repository around them', () => {
  using folder = temporaryFolder('commit')
  const sources = join(folder.path, 'millrace')
  const run = (file: string, ...args: readonly string[]): string =>
    execFileSync(file, args, { cwd: sources, encoding: 'utf8', env: { PATH: process.env.PATH } }).trim()
  const commitIn = (dir: string): string => {
    const git = (...args: readonly string[]): string => run('git', '-C', dir, ...args)
    git('init', '--quiet')
    git('add', '.')
    git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '--message', dir)
    return git('rev-parse', 'HEAD').slice(0, 8)
  }
  const found = (): string => run(process.execPath, '-p', "require('./packages/broker/commit.mjs').COMMIT")
  for (const file of ['.gitattributes', 'packages/broker/commit.mjs']) cpSync(join(ROOT, file), join(sources, file))
  // These tests may themselves run from an archive, where the placeholder is already replaced.
  mkdirSync(join(sources, 'release'))
  writeFileSync(join(sources, 'release/commit.txt'), read('release/commit.txt').replace(/^\w{40}/, '$Format:%H$'))

  commitIn(folder.path)
  expect(found()).toBe('')
  const commit = commitIn(sources)
  expect(found()).toBe(commit)
  run('git', 'archive', '--output', 'sources.tar', 'HEAD')
  rmSync(join(sources, '.git'), { recursive: true })
  run('tar', '-xf', 'sources.tar')
  expect(found()).toBe(commit)
})
