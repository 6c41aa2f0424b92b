/** Looks for a defect in the simulated world: in one row, or in drawn seeds. */
import { spawnSync } from 'node:child_process'
import { type Defect, pathOf } from './defect.ts'
import { detect } from './detect.ts'

const ROW_SEEDS = 3
/** Each mutant needs at most ten minutes from most first seeds. The limit leaves room for the others. */
const DRAWN_SECONDS = 1_800
const DRAWN_SEEDS_MAX = 10_000

export function detectByRow(defect: Defect, row: string): Promise<string> {
  return detectInWorld(defect, `: ${row}`, ['--seeds', String(ROW_SEEDS)])
}

export function detectByDrawnSeeds(defect: Defect, firstSeed: number): Promise<string> {
  const limits = ['--seeds', String(DRAWN_SEEDS_MAX), '--seconds', String(DRAWN_SECONDS)]
  return detectInWorld(defect, 'drawn', ['--seed', String(firstSeed), ...limits])
}

/**
 * One seed must fail with the defect, and pass without it.
 *
 * @returns the seed, the effort until then, and its first violation
 * @throws Error with the reason why the defect does not count as detected
 */
function detectInWorld(defect: Defect, name: string, seeds: readonly string[]): Promise<string> {
  return detect(defect, async env => {
    const output = outputOf([name, ...seeds], env)
    const [, seed, violation] = /to replay: .* --seed (\d+).*\n\s*(.*)/.exec(output) ?? []
    if (seed === undefined) return undefined
    if (outputOf([name, '--seed', seed], process.env).includes('FAILED'))
      throw new Error(`seed ${seed} also fails without the defect`)
    const times = Array.from(output.matchAll(/in ([\d.]+) s of processor/g), ([, seconds]) => Number(seconds))
    const effort = `run ${times.length}, after ${Math.round(times.reduce((sum, time) => sum + time))} s of processor`
    return `seed ${seed} (${effort}), ${violation}`
  })
}

function outputOf(args: readonly string[], env: NodeJS.ProcessEnv): string {
  const node = ['--max-semi-space-size=64', '--single-threaded-gc', '--conditions=millrace-source']
  const command = [...node, pathOf('test/cluster/world/main.ts'), ...args, '--bail', '--shrink', '0']
  const { stdout, stderr } = spawnSync(process.execPath, command, { env, encoding: 'utf8', maxBuffer: 2 ** 28 })
  if (!/^\d+ passed, \d+ failed$/m.test(stdout)) throw new Error(`the world has not run: ${stderr}`)
  const mistake = /.*(the simulation does not cover|ReferenceError).*/.exec(stdout)?.[0]
  if (mistake !== undefined) throw new Error(`the run is not valid: ${mistake}`)
  return stdout
}
