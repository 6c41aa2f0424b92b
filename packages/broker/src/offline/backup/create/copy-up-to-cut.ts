/** Makes a backup one moment: copy, follow, cut, complete. See docs/internals/backup-cut.md. */
import { MillraceError } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import { CATALOGUE_GROUP } from '@millrace/topics'
import { type CatalogueContents, catalogueOf } from '@millrace/topics/offline'
import { BackupError } from '../backup-error.ts'
import { NoNodeHelped } from './backup-nodes.ts'
import type { GroupPlan } from './backup-plan.ts'
import { type BackupRun, type CopiedCluster, notCopied } from './backup-run.ts'
import { type Cut, takeCut } from './group-source.ts'

/** A node streams four Raft groups at a time, and one of them is for following. */
const COPIES_AT_ONCE = 3
const FOLLOW_MS = 10_000
const FIRST_HOLD_MS = 250
const HOLD_MS_MAX = 1_000
/** A node leaves a second between two holds. */
const FIRST_RETRY_MS = 1_200
/** The time without a new copy after which the attempts to cut end. */
const CUTTING_MS_MAX = 300_000
const REPEATED_COPIES_MAX = 3

/** @param topics undefined for all, including those that are created meanwhile */
export function copyUpToCut(
  run: BackupRun,
  catalogue: CatalogueContents,
  topics: ReadonlySet<number> | undefined,
): Promise<CopiedCluster> {
  return new CutAttempts(run, topics).run(catalogue)
}

class CutAttempts {
  readonly #run: BackupRun
  readonly #topics: ReadonlySet<number> | undefined
  /** How often each Raft group had to be copied again. */
  readonly #repeats = new Map<number, number>()

  constructor(run: BackupRun, topics: ReadonlySet<number> | undefined) {
    this.#run = run
    this.#topics = topics
  }

  async run(first: CatalogueContents): Promise<CopiedCluster> {
    const run = this.#run
    run.copies.takeLeases()
    let sinceMs = performance.now()
    for (let catalogue = first, failures = 0; ; failures++) {
      const plans = run.plan(catalogue, this.#topics)
      const missing = plans.filter(({ group }) => run.copies.get(group) === undefined)
      if (missing.length > 0) {
        const startedMs = performance.now()
        await this.#copyAndFollow(missing, plans)
        sinceMs += performance.now() - startedMs
        await run.copyCatalogue()
      }
      const outcome = await this.#attempt(Math.min(FIRST_HOLD_MS * 2 ** failures, HOLD_MS_MAX))
      if (!(outcome instanceof BackupError)) return outcome
      if (performance.now() - sinceMs > CUTTING_MS_MAX) throw outcome
      run.reportProgress(`${outcome.message}; trying again`)
      await run.pause(Math.min(FIRST_RETRY_MS * Math.ceil((failures + 1) / 3), FOLLOW_MS))
      await this.#follow(plans)
      catalogue = await run.copyCatalogue()
    }
  }

  async #copyAndFollow(missing: readonly GroupPlan[], plans: readonly GroupPlan[]): Promise<void> {
    const run = this.#run
    const copied = new AbortController()
    const copy = () => this.#each(missing, plan => run.copyPartition(plan, async () => undefined))
    const follow = async (): Promise<void> => {
      for (await sleep(FOLLOW_MS, copied.signal); !copied.signal.aborted; await sleep(FOLLOW_MS, copied.signal))
        await this.#follow(plans)
    }
    await run.together([() => copy().finally(() => copied.abort()), follow])
  }

  /** A failure shows again when the copy is completed. */
  async #follow(plans: readonly GroupPlan[]): Promise<void> {
    const { copies, nodes } = this.#run
    // Waiting for a silent node once for each of its partitions would let the leases on other nodes expire.
    const failed = new Set<string>()
    for (const plan of plans) {
      const urls = plan.urls.filter(url => !failed.has(url))
      if (copies.get(plan.group) === undefined || urls.length === 0) continue
      if ((await copies.extend({ ...plan, urls })) === undefined) continue
      for (const url of urls) if (nodes.silent.has(url)) failed.add(url)
    }
  }

  /** @returns the reason if another attempt may succeed */
  async #attempt(holdMs: number): Promise<CopiedCluster | BackupError> {
    const run = this.#run
    const { nodes, cataloguePlan, copies, signal } = run
    const cut = await nodes.first(cataloguePlan.urls, source =>
      takeCut(source, this.#topics, holdMs, signal).catch(unlessFinal),
    )
    if (cut instanceof Error) {
      const message = `the backup has no cut: ${cut.message}; see cluster status, or select other topics with --topic`
      const failure = new BackupError('SOURCE_FAILED', message, cut)
      if (cut instanceof NoNodeHelped && cut.errors.every(isRefusal)) throw failure
      return failure
    }
    const unfinished = await this.#complete([cataloguePlan], cut)
    if (unfinished !== undefined) return unfinished
    const catalogue = catalogueOf(await copies.get(CATALOGUE_GROUP)!.state())
    const plans = run.plan(catalogue, this.#topics)
    return (await this.#complete(plans, cut)) ?? { catalogue, plans, cutMs: cut.timeMs }
  }

  /** Fetches the frames up to the cut, and only then verifies, which takes longer than a lease lasts. */
  async #complete(plans: readonly GroupPlan[], { indexes }: Cut): Promise<BackupError | undefined> {
    const { copies } = this.#run
    let reason: BackupError | undefined
    await this.#each(plans, async plan => {
      const until = indexes.get(plan.group)
      if (until === undefined) throw notCopied(plan, new Error('the cut does not have it'))
      const failure = await copies.extend(plan, until)
      if (failure === undefined) return
      reason = notCopied(plan, failure)
      if (failure.errors.some(isGap)) this.#copyAgain(plan, reason)
    })
    if (reason !== undefined) return reason
    await this.#each(plans, async plan => {
      try {
        await copies.get(plan.group)!.verify()
      } catch (error) {
        if (!(error instanceof MillraceError)) throw error
        reason = notCopied(plan, error)
        this.#copyAgain(plan, reason)
      }
    })
    return reason
  }

  #copyAgain({ group }: GroupPlan, reason: BackupError): void {
    const repeats = (this.#repeats.get(group) ?? 0) + 1
    if (repeats > REPEATED_COPIES_MAX) throw reason
    this.#repeats.set(group, repeats)
    this.#run.copies.forget(group)
  }

  #each(plans: readonly GroupPlan[], work: (plan: GroupPlan) => Promise<void>): Promise<void> {
    const waiting = plans.values()
    const worker = async (): Promise<void> => {
      for (const plan of waiting) {
        this.#run.signal.throwIfAborted()
        await work(plan)
      }
    }
    return this.#run.together(Array.from({ length: COPIES_AT_ONCE }, () => worker))
  }
}

/** All nodes pass a cut to the same leader, so a failed attempt is not repeated through the next one. */
function unlessFinal(error: unknown): MillraceError {
  if (error instanceof MillraceError && (error.code === 'CHANGE_IN_PROGRESS' || error.code === 'THROTTLED'))
    return error
  throw error
}

/** Whether another attempt would get the same answer. */
function isRefusal({ code }: MillraceError): boolean {
  return ['UNAUTHENTICATED', 'PERMISSION_DENIED', 'INVALID_ARGUMENT', 'UNSUPPORTED', 'INTERNAL'].includes(code)
}

/** Whether a replica lacks the next frames of a copy, or they cannot be replayed. */
function isGap({ code }: MillraceError): boolean {
  return code === 'CHANGE_IN_PROGRESS' || code === 'RANGE_DAMAGED' || code === 'INTERNAL'
}
