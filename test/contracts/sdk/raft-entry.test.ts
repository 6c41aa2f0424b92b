/** `millrace/raft` has what a program like examples/kv needs. */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import * as raft from '../../../release/entries/raft.ts'

test('all that examples/kv imports is there', () => {
  const folder = new URL('../../../examples/kv/src/', import.meta.url)
  const source = readdirSync(folder).map(file => readFileSync(new URL(file, folder), 'utf8'))
  const imports = source.join('\n').matchAll(/^import \{ (.+) \} from '@millrace\//gm)
  const names = [...imports].flatMap(([, found = '']) => found.split(', '))
  expect(names).toContain('openSnapshotFolder')
  expect(Object.keys(raft)).toEqual(expect.arrayContaining(names))
})
