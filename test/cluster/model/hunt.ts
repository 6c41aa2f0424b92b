/** Runs drawn seeds, shrinks those that fail, and counts the named branches that they reach. */
import type { Findings } from '../../runner/verdicts.ts'
import { type RunOptions, runWorld, type WorldRun } from '../world/run-world.ts'
import { keeping, type Plan } from './base/plan.ts'
import { Branches } from './cluster/branches.ts'
import { Recorder } from './cluster/recorder.ts'
import { drawPlan } from './plan/draw-plan.ts'
import { type BranchName, namedBranches } from './plan/named-branches.ts'
import { storyOf, violationText } from './report.ts'
import { runPlan, type Verdict } from './run-plan.ts'
import { shrink } from './shrink.ts'

export interface HuntOptions extends RunOptions {
  /** The ids of the calls and faults to run. Default: all. */
  readonly keep: readonly number[] | undefined
  /** The time for shrinking a failure. */
  readonly shrinkMs: number
}

interface PlanRun extends WorldRun {
  /** Two runs fail in the same way if this is equal. Undefined if the run has passed. */
  readonly failure: string | undefined
  /** The ids of the calls that the first violation is about. */
  readonly about: readonly number[]
  /** The ids of the faults that did not take place, and of the repeats that were not needed. */
  readonly idle: readonly number[]
  readonly story: () => readonly string[]
  readonly counts: ReadonlyMap<string, number>
}

/** So many seeds reach every named branch. */
const LONG_SEEDS = 300
/** Later violations mostly follow from the first. */
const VIOLATIONS_MAX = 3

export class Hunt {
  readonly #options: HuntOptions
  #branches: readonly BranchName[] | undefined
  /** The number of seeds that have reached each branch. */
  readonly #reached = new Map<string, number>()
  #seeds = 0

  constructor(options: HuntOptions) {
    this.#options = options
  }

  get isLong(): boolean {
    return this.#seeds >= LONG_SEEDS
  }

  async run(seed: number): Promise<WorldRun & { readonly details: readonly string[] }> {
    const { keep, shrinkMs } = this.#options
    this.#branches ??= namedBranches()
    const drawn = drawPlan(seed, this.#branches)
    const unknown = keep?.filter(id => ![...drawn.calls, ...drawn.faults].some(each => each.id === id)) ?? []
    if (unknown.length > 0)
      throw new RangeError(`seed ${seed} draws no call or fault with the id ${unknown.join(', ')}`)
    const plan = keep === undefined ? drawn : keeping(drawn, keep)
    const first = await runOnce(plan, this.#options)
    this.#seeds++
    for (const name of first.counts.keys()) this.#reached.set(name, (this.#reached.get(name) ?? 0) + 1)
    if (first.failure === undefined) return { ...first, details: [] }
    if (shrinkMs === 0) return { ...first, details: first.story() }

    const endMs = performance.now() + shrinkMs
    let smallest = first
    const fails = async (ids: readonly number[]): Promise<boolean> => {
      const run = await runOnce(keeping(plan, ids), {})
      if (run.failure === first.failure) smallest = run
      return run.failure === first.failure
    }
    const all = [...plan.calls, ...plan.faults].sort((a, b) => a.atMs - b.atMs).map(({ id }) => id)
    const active = all.filter(id => !first.idle.includes(id))
    const kept = await shrink((await fails(active)) ? active : all, first.about, fails, () => performance.now() < endMs)
    const replay = `pnpm world drawn --seed ${seed} --keep ${kept.join(',') || "''"}`
    const isCut = performance.now() >= endMs
    return {
      ...first,
      details: [
        `shrunk from ${all.length} calls and faults to ${kept.length}: ${replay} --log`,
        ...(isCut ? ['the time for shrinking has ended; to continue, replace --log with --shrink 600'] : []),
        smallest.violations[0]!,
        ...smallest.story(),
      ],
    }
  }

  /** Lists the branches, the rarest first. One that no seed has reached is a violation. */
  coverage(): Findings {
    const counts = this.#branches!.map(({ name }) => [name, this.#reached.get(name) ?? 0] as const).sort(
      ([, a], [, b]) => a - b,
    )
    return {
      figures: `with the number of seeds that reached each, of ${this.#seeds}`,
      details: counts.map(([name, seeds]) => `${String(seeds).padStart(6)}  ${name}`),
      violations: counts.flatMap(([name, seeds]) => (seeds === 0 ? `FAILED: no seed has reached "${name}"` : [])),
    }
  }
}

async function runOnce(plan: Plan, options: RunOptions): Promise<PlanRun> {
  const branches = new Branches(plan)
  let recorder: Recorder
  let verdict: Verdict | undefined
  const run = await runWorld(
    plan.seed,
    async world => {
      recorder = new Recorder(world, plan)
      verdict = await runPlan(plan, recorder, branches)
      return [...verdict.violations.slice(0, VIOLATIONS_MAX).map(violationText), ...verdict.findings]
    },
    { ...options, branches },
  )
  const active = new Set(
    [...recorder!.attempts, ...(verdict?.struck.map(({ fault }) => fault) ?? plan.faults)].map(({ id }) => id),
  )
  const about = verdict?.violations[0]?.calls ?? []
  return {
    ...run,
    // Numbers, places and the lists of calls change when a run shrinks.
    failure: run.violations[0]?.replace(/\n[\s\S]*|\[.*\]|\(call .*\)|[\d./]+/g, '').slice(0, 160),
    about,
    idle: [...plan.calls, ...plan.faults].map(({ id }) => id).filter(id => !active.has(id)),
    story: () => storyOf(plan, recorder, verdict?.struck ?? [], about),
    counts: branches.counts,
  }
}
