/**
 * `pnpm fuzz [TARGET…] [--seconds N] [--seed N] [--replay FILE]`: gives mutated inputs to the parsers. A parser must return
 * or throw its own kind of error. It must not hang, or allocate what the input dictates. Ends with `N passed, N failed`.
 */
import { existsSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { scriptArguments } from '../runner/script-arguments.ts'
import { fuzz, TARGETS } from './fuzz.ts'

function refuse(message: string): never {
  process.stderr.write(`${message}\nUsage: pnpm fuzz [TARGET…] [--seconds N] [--seed N] [--replay FILE]\n`)
  process.exit(2)
}

const { values, positionals } = parseArgs({
  args: scriptArguments,
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '120' },
    seed: { type: 'string', default: '1' },
    replay: { type: 'string' },
  },
})
const names = Object.keys(TARGETS)
const [seconds, seed, replay] = [Number(values.seconds), Number(values.seed), values.replay]
for (const name of positionals) if (!names.includes(name)) refuse(`${name} is no target. They are ${names.join(', ')}.`)
if (!(seconds > 0)) refuse(`--seconds ${values.seconds}: a number above 0 is needed`)
if (!Number.isSafeInteger(seed) || seed < 0) refuse(`--seed ${values.seed}: a whole number is needed`)
if (replay !== undefined && (positionals.length !== 1 || !existsSync(replay)))
  refuse(`--replay ${replay}: one target and an existing file are needed`)

const targets = positionals.length > 0 ? positionals : names
let failed = 0
for (const name of targets) {
  const fault = await fuzz({ targets: [name], seed, seconds, ...(replay && { replay }) }, 'inherit')
  if (fault === undefined) continue
  failed++
  process.stdout.write(`${name}: FAILED\n${fault}\n`)
}
process.stdout.write(`${targets.length - failed} passed, ${failed} failed\n`)
process.exitCode = failed === 0 ? 0 : 1
