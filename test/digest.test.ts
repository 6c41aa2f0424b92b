// @module-tag slow
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { MutantCopy } from './simulation/mutant-copy.ts'
import { CHECKOUT } from './simulation/sources.ts'

async function digestsOf(checkout: string): Promise<string[]> {
  const options = ['--only', 'partitions', '--seeds', '8', '--digest', '--checkout', checkout]
  const args = ['--conditions=millrace-source', `${CHECKOUT}/test/simulation/main.ts`, ...options]
  return (await promisify(execFile)(process.execPath, args)).stdout.trimEnd().split('\n')
}

test('digests repeat, and show a change of apply that breaks no invariant', async () => {
  const copy = new MutantCopy({
    name: 'commands-are-not-counted',
    description: 'consumer groups do not count the bytes of commands in the log',
    edits: [
      {
        file: 'topics/features/partition-machine.ts',
        from: 'groups.countOther(this.#core.nextOffset(), frameBytes(payload.length))',
        to: '',
      },
    ],
  })
  onTestFinished(() => copy.remove())
  const [first, second, changed] = await Promise.all([CHECKOUT, CHECKOUT, copy.sources].map(digestsOf))
  expect(first).toHaveLength(9)
  expect(second).toEqual(first)
  expect(changed!.at(-1)).toBe('8 passed, 0 failed')
  expect(changed).not.toEqual(first)
})
