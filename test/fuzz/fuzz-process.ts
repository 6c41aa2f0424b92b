/**
 * The process that runs the parsers. It writes each input to a file before it parses it, so that the input survives any end
 * of the process.
 */
import { closeSync, globSync, openSync, readFileSync, rmSync, writevSync } from 'node:fs'
import { join } from 'node:path'
import { RandomStream } from '../../packages/testkit/src/simulation/base/random-stream.ts'
import { FAILED_FOLDER, type Plan, TARGETS } from './fuzz.ts'
import { installGuards } from './guards.ts'
import { mutate } from './mutate.ts'
import type { Parser, Target } from './target.ts'

const OUTCOMES_MAX = 2_000

const folder = process.argv[2]!
const plan = JSON.parse(process.argv[3]!) as Plan
const beginInput = installGuards()

/** A refusal is described by the calls that led to it, and a result by its text without numbers. */
async function outcomeOf(parse: Parser, input: Buffer, { refusals }: Target): Promise<string> {
  try {
    const result = await parse(input)
    return typeof result === 'string' ? result.replace(/\b[\da-f]+\b/g, '') : typeof result
  } catch (error) {
    if (!refusals.some(refusal => error instanceof refusal)) throw error
    return String((error as Error).stack?.match(/\w+\.ts:\d+/g)?.slice(0, 4))
  }
}

function processorSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}

async function fuzz(name: string, target: Target): Promise<void> {
  const file = openSync(join(folder, name), 'w')
  const outcomes = new Set<string>()
  const seeds: readonly Buffer[] = target.seeds.map(seed => Buffer.from(seed))
  const corpus = [...seeds]
  const start = processorSeconds()
  let [inputs, lastNew] = [0, start]
  const run = async (input: Buffer): Promise<boolean> => {
    // The length precedes the input, because truncating the file takes longer than most parsers.
    writevSync(file, [Uint32Array.of(input.length), input], 0)
    beginInput()
    inputs++
    const known = outcomes.size
    for (const parse of target.parsers) outcomes.add(await outcomeOf(parse, Buffer.from(input), target))
    return outcomes.size > known && outcomes.size < OUTCOMES_MAX
  }
  for (const path of plan.replay ? [plan.replay] : globSync(`${FAILED_FOLDER}/${name}.*`).sort())
    await run(readFileSync(path))
  for (const seed of plan.replay ? [] : seeds) await run(seed)
  const random = new RandomStream(plan.seed, name)
  const { seconds } = plan
  // A run by the clock continues while the last quarter of its time has brought a new outcome.
  const hasTime = (now: number): boolean => now - start < seconds! || now - lastNew < seconds! / 4
  for (let i = 0; !plan.replay && (seconds ? hasTime(processorSeconds()) : i < TARGETS[name]!.testInputs); i++) {
    const input = mutate(random.pick(random.chance(0.3) ? seeds : corpus), random.pick(seeds), random)
    if (random.chance(0.95)) target.repair?.(input)
    if (!(await run(input))) continue
    corpus.push(input)
    lastNew = processorSeconds()
  }
  closeSync(file)
  rmSync(join(folder, name))
  const took = (processorSeconds() - start).toFixed(1)
  process.stdout.write(`${name}: ${inputs} inputs with ${outcomes.size} outcomes in ${took} s of processor time\n`)
}

for (const name of plan.targets) await fuzz(name, await TARGETS[name]!.load(join(folder, 'scratch')))
