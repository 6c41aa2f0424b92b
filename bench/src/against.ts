/**
 * `pnpm bench against COMMIT`: compares the checkout with a commit. Each runs three nodes from its package, and they take
 * short turns, so that a noisy machine affects both alike. Exits with 1 if a workload has become slower.
 */
import { parseArgs } from 'node:util'
import { isSlower, TABLE_HEAD, type Turn, tableRow } from './against/comparison.ts'
import { Contender } from './against/contender.ts'
import { installCommits, resolveCommit, workingCommit } from './against/packages.ts'
import { WORKLOADS } from './against/workloads.ts'
import { print } from './print.ts'
import { untilInterrupted } from './until-interrupted.ts'

const OPTIONS = {
  turns: { type: 'string', default: '9' },
  only: { type: 'string', default: Object.keys(WORKLOADS).join(',') },
  port: { type: 'string', default: '26000' },
} as const
const WARM_UP_TURNS = 2
/**
 * Nodes and clients are replaced after this many turns, and for each workload, so that its peak memory is its own. A process keeps its compiled code and its choice between direct
 * and cached writes, so two starts of one package differ by more than two turns of one start.
 */
const TURNS_PER_START = 3
/** The distance between the first ports of the two clusters. */
const PORTS_APART = 100

interface Plan {
  readonly commit: string
  readonly turns: number
  readonly workloads: readonly string[]
  readonly port: number
}

/** @throws TypeError, RangeError for a wrong command line */
async function planOf(args: readonly string[], signal: AbortSignal): Promise<Plan> {
  const { values, positionals } = parseArgs({ args: [...args], options: OPTIONS, allowPositionals: true })
  if (positionals.length !== 1) throw new RangeError('name one commit, such as that of the last release')
  for (const option of ['turns', 'port'] as const)
    if (!/^[1-9]\d{0,4}$/.test(values[option])) throw new RangeError(`--${option} needs a whole number above 0`)
  const workloads = values.only.split(',')
  const unknown = workloads.find(name => !Object.hasOwn(WORKLOADS, name))
  if (unknown !== undefined) throw new RangeError(`there is no ${unknown}, only ${Object.keys(WORKLOADS).join(', ')}`)
  const commit = await resolveCommit(positionals[0]!, signal)
  return { commit, turns: Number(values.turns), workloads, port: Number(values.port) }
}

/**
 * Takes the turns [first, end). The commit goes first in even ones, and the checkout in odd ones.
 * @returns the turns of each contender, without those that warm it up
 */
async function measure(
  pair: readonly Contender[],
  workload: string,
  first: number,
  end: number,
  signal: AbortSignal,
): Promise<Turn[][]> {
  const results = new Map(pair.map((contender): [Contender, Turn[]] => [contender, []]))
  for (const contender of pair) await contender.ask({ workload, step: 'begin' })
  for (let round = first - WARM_UP_TURNS; round < end; round++) {
    for (const contender of round % 2 === 0 ? pair : pair.toReversed()) {
      signal.throwIfAborted()
      results.get(contender)!.push(await contender.turn(workload))
    }
  }
  return Array.from(results.values(), all => all.slice(WARM_UP_TURNS))
}

async function compare({ commit, turns, workloads, port }: Plan, signal: AbortSignal): Promise<void> {
  print(`Packing ${commit.slice(0, 8)} and the checkout's tracked files, unless they are cached`)
  const folders = await installCommits([commit, await workingCommit(signal)], signal)
  const results = workloads.map(workload => ({ workload, before: [] as Turn[], after: [] as Turn[] }))
  for (let first = 0; first < turns; first += TURNS_PER_START) {
    const end = Math.min(first + TURNS_PER_START, turns)
    for (const { workload, before, after } of results) {
      print(`Turns ${first + 1} to ${end} of ${turns}: ${WORKLOADS[workload]!.title}`)
      await using stack = new AsyncDisposableStack()
      const pair: Contender[] = []
      for (const [at, folder] of folders.entries())
        pair.push(await Contender.start(folder, port + at * PORTS_APART, stack, signal))
      const [ofCommit = [], ofCheckout = []] = await measure(pair, workload, first, end, signal)
      before.push(...ofCommit)
      after.push(...ofCheckout)
    }
  }
  print(`\nMedians of ${turns} turns, and their ratio with its quartiles; Node ${process.version}\n\n${TABLE_HEAD}`)
  for (const { workload, before, after } of results) print(tableRow(WORKLOADS[workload]!.title, before, after))
  const slower = results.filter(({ before, after }) => isSlower(before, after)).map(({ workload }) => workload)
  print(slower.length === 0 ? '\nNo workload is slower.' : `\nSlower: ${slower.join(', ')}`)
  if (slower.length > 0) process.exitCode = 1
}

export function benchAgainst(args: readonly string[]): Promise<void> {
  return untilInterrupted(async signal => {
    let plan: Plan
    try {
      plan = await planOf(args, signal)
    } catch (error) {
      if (!(error instanceof TypeError || error instanceof RangeError)) throw error
      process.stderr.write(`bench against: ${error.message}\n`)
      process.exitCode = 2
      return
    }
    await compare(plan, signal)
  })
}
