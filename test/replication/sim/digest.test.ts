// @module-tag slow
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { CHECKOUT, type Defect, misfitsOf } from '../../mutants/planting/defect.ts'
import { environmentWith } from '../../mutants/planting/detect.ts'

async function digestsOf(env: NodeJS.ProcessEnv): Promise<string[]> {
  const options = ['--only', 'partitions', '--seeds', '8', '--digest', '--checkout', CHECKOUT]
  const args = ['--conditions=millrace-source', `${CHECKOUT}/test/replication/sim/main.ts`, ...options]
  return (await promisify(execFile)(process.execPath, args, { env })).stdout.trimEnd().split('\n')
}

test('digests repeat, and show a change of apply that breaks no invariant', async () => {
  const defect: Defect = {
    name: 'commands-are-not-counted',
    edits: [
      {
        file: 'topics/features/partition-machine.ts',
        from: 'groups.countOther(this.#core.nextOffset(), frameBytes(payload.length))',
        to: '',
      },
    ],
  }
  expect(misfitsOf(defect)).toEqual([])
  const [first, second, changed] = await Promise.all(
    [process.env, process.env, environmentWith(defect.edits)].map(digestsOf),
  )
  expect(first).toHaveLength(9)
  expect(second).toEqual(first)
  expect(changed!.at(-1)).toBe('8 passed, 0 failed')
  expect(changed).not.toEqual(first)
})
