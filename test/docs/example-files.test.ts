/** A block with the title `examples/…` shows that whole file. The tests of the examples run the files. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'

const ROOT = join(import.meta.dirname, '../..')
const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8')

it('the manual shows the files of the examples as they are', () => {
  expect.hasAssertions()
  for (const page of globSync(['README.md', 'docs/**/*.md'], { cwd: ROOT }))
    for (const [, file, block] of read(page).matchAll(/^```\w+ title="(examples\/[^"]+)"\n(.*?)^```$/gms))
      expect(block, `${file} in ${page}`).toBe(read(file!))
})
