/** The README of examples/mail shows each file beside the one that it replaces. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const EXAMPLE = join(import.meta.dirname, '../../examples/mail')

test('the README of the mail service has its files as they are', () => {
  const readme = readFileSync(join(EXAMPLE, 'README.md'), 'utf8')
  const shown = [...readme.matchAll(/^\[`(\w+\.ts)`\].*?^```ts\n(.*?)^```$/gms)]
  expect(shown.map(([, file]) => file)).toEqual(['queue.ts', 'add.ts', 'worker.ts', 'send.ts', 'failed.ts'])
  for (const [, file, code] of shown) {
    const source = readFileSync(join(EXAMPLE, 'src', file!), 'utf8')
    // Without the comment that says what the file is for.
    expect(code).toBe(source.slice(source.indexOf('\n') + 1))
  }
})
