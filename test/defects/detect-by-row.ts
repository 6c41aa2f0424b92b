/** Runs a row of the table in the simulated world. */
import { spawnSync } from 'node:child_process'
import { type Defect, pathOf } from './defect.ts'
import { detect } from './detect.ts'

const SEEDS = [1, 2, 3]

/**
 * One seed must fail with the defect, and pass without it.
 *
 * @returns the seed and its first violation
 * @throws Error with the reason why the defect does not count as detected
 */
export function detectByRow(defect: Defect, row: string): Promise<string> {
  return detect(defect, async env => {
    for (const seed of SEEDS) {
      const violation = violationOf(row, seed, env)
      if (violation === undefined) continue
      if (violationOf(row, seed, process.env) !== undefined)
        throw new Error(`seed ${seed} also fails without the defect`)
      return `seed ${seed}, ${violation}`
    }
    return undefined
  })
}

function violationOf(row: string, seed: number, env: NodeJS.ProcessEnv): string | undefined {
  const args = [
    '--conditions=millrace-source',
    pathOf('test/world/main.ts'),
    `: ${row}`,
    '--seed',
    String(seed),
    '--log',
  ]
  const { stdout, stderr } = spawnSync(process.execPath, args, { env, encoding: 'utf8', maxBuffer: 2 ** 28 })
  if (!/^\d+ passed, \d+ failed$/m.test(stdout)) throw new Error(`the row has not run: ${stderr}`)
  const mistake = /.*(the simulation does not cover|ReferenceError).*/.exec(stdout)?.[0]
  if (mistake !== undefined) throw new Error(`the run is not valid: ${mistake}`)
  return /to replay: .*\n\s*(.*)/.exec(stdout)?.[1]
}
