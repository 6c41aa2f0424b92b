/** Opens a state store without free file descriptors, in a child process with a low limit. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

test('opening a state store without free file descriptors fails with EMFILE until there are enough', {
  tags: ['slow'],
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'millrace-state-'))
  const program = `
    import { closeSync, openSync } from 'node:fs'
    const { openLmdbStateStore } = await import(${JSON.stringify(new URL('./lmdb-state-store.ts', import.meta.url).href)})
    const taken = []
    try {
      for (;;) taken.push(openSync('/dev/null'))
    } catch {}
    const outcomes = []
    while (outcomes.at(-1) !== 'open') {
      try {
        const store = openLmdbStateStore(process.argv[1])
        outcomes.push('open')
        await store.close()
      } catch (error) {
        outcomes.push(error.code)
      }
      closeSync(taken.pop())
    }
    console.log(JSON.stringify(outcomes))`
  const node = [process.execPath, '--conditions=millrace-source', '--input-type=module', '-e', program, folder]
  try {
    const { stdout } = await promisify(execFile)('sh', ['-c', 'ulimit -n 64; exec "$@"', 'sh', ...node])
    const outcomes = JSON.parse(stdout) as string[]
    expect(outcomes.length).toBeGreaterThan(2)
    expect(new Set(outcomes.slice(0, -1))).toEqual(new Set(['EMFILE']))
  } finally {
    rmSync(folder, { recursive: true })
  }
})
