import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { undescribedFields } from '../../release/reference/gaps.ts'
import { docstringsWithoutSubject, untestedGuarantees } from './wording.ts'

function repositoryWith(files: Record<string, string>): string {
  const root = mkdtempSync(join(tmpdir(), 'millrace-wording-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  execFileSync('git', ['init', '--quiet'], { cwd: root, stdio: 'ignore' })
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, file)), { recursive: true })
    writeFileSync(join(root, file), text)
  }
  return root
}

test('a guarantee needs a test that exists', () => {
  const problemsOf = (page: string) =>
    untestedGuarantees(repositoryWith({ 'docs/concepts/guarantees.md': page, 'a.ts': "test('is synced')" }))
  expect(problemsOf('- Durable\n  <!-- a.ts: is synced -->\n- Fast\n')).toEqual(['this guarantee names no test: Fast'])
  expect(problemsOf('- Durable\n  <!-- a.ts: renamed -->\n  <!-- b.ts: is synced -->')).toEqual([
    'a.ts has no test "renamed"',
    'b.ts has no test "is synced"',
  ])
  expect(problemsOf('| Durable |')).toEqual(['docs/concepts/guarantees.md lists no guarantee'])
})

test('a docstring may not begin with "Of", on one line or several', () => {
  const source = [' Offset of a record. ', ' Of a record. ', '\n * Of a record.\n '].map(text => `/**${text}*/\n`)
  expect(docstringsWithoutSubject(repositoryWith({ 'src/a.ts': source.join('') }))).toEqual(
    [2, 3].map(line => `src/a.ts:${line}: name the subject before "Of"`),
  )
})

test.each([
  ["// test('is synced')", 1],
  ["/*\ntest('is synced')\n*/", 1],
  ["test('other', () => /'/) // is synced", 1],
  ["/** … is synced */ test('http://a/* is synced') /* b */", 0],
])('the title of a test does not count in a comment: %j', (source, problems) => {
  const files = { 'docs/concepts/guarantees.md': '- Durable\n  <!-- a.ts: is synced -->', 'a.ts': source }
  expect(untestedGuarantees(repositoryWith(files))).toHaveLength(problems)
})

test('a field of the SDK reference without a description is reported, and a type parameter without a default is not', () => {
  const page = `## \`type Job\`

| Property | Type | Description |
| ------ | ------ | ------ |
| \`id\` | \`string\` | The job's id. |
| \`limit?\` | \`number\` \\| \`null\` | - |
| \`retry.count\` | \`number\` | - |

| Type Parameter | Default type |
| ------ | ------ |
| \`T\` | - |
`
  expect(undescribedFields(page)).toEqual(['Job.limit has no description', 'Job.retry.count has no description'])
})
