// @module-tag slow
import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { type Edit, pathOf } from './defect.ts'
import { detect } from './detect.ts'

const EDIT: Edit = { file: 'test/runner/script-arguments.ts', from: 'process.argv.slice(2)', to: "['planted']" }

/** The search reports whatever the program prints, including its errors. */
function detectIn(edit: Edit): Promise<string> {
  const program = `(await import(${JSON.stringify(pathOf(EDIT.file))})).scriptArguments.forEach(word => console.log(word))`
  return detect({ name: 'example', edits: [edit] }, async env => {
    const { stdout, stderr } = spawnSync(process.execPath, ['--eval', program], { env, encoding: 'utf8' })
    return stdout + stderr || undefined
  })
}

test('a defect reaches a child process', () => expect(detectIn(EDIT)).resolves.toBe('planted\n'))

test.each<[string, Partial<Edit>, string]>([
  ['changes nothing', { to: '[]' }, 'not found'],
  ['replaces text that is gone', { from: 'gone' }, '0 times'],
  ['breaks the syntax', { to: '(' }, 'does not parse'],
  ['throws while its file loads', { to: 'null' }, 'threw while loading'],
  ['is in a file that is never loaded', { file: 'test/run.ts', from: 'SUITES }', to: 'SUITES, }' }, 'did not load'],
  ['uses an undefined name', { to: '[]; setImmediate(() => missing); []' }, 'undefined name'],
])('a defect that %s is not detected', (_, change, reason) =>
  expect(detectIn({ ...EDIT, ...change })).rejects.toThrow(reason),
)
