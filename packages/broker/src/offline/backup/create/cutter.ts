/** Brings the copies of all Raft groups to one moment: copy, follow, cut, complete. See docs/internals/backup-cut.md. */
import { MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { CATALOGUE_GROUP } from '@millrace/topics'
import { type CatalogueContents, catalogueOf } from '@millrace/topics/offline'
import { BackupError } from '../backup-error.ts'
import { NoNodeHelped } from './backup-nodes.ts'
import type { GroupPlan } from './backup-plan.ts'
import { type BackupRun, type CopiedCluster, notCopied } from './backup-run.ts'
import { type Cut, takeCut } from './group-source.ts'

/** A node streams four Raft groups at a time, and one of them is for following. */
const COPIES_AT_ONCE = 3
/** A lease lasts a minute. */
export const FOLLOW_MS = 10_000
const FIRST_HOLD_MS = 250
const HOLD_MS_MAX = 1_000
/** A node leaves a second between two holds. */
const FIRST_RETRY_MS = 1_200

/** The reason why a step has failed. A later one continues with the copies that exist. */
export interface Setback {
  /**
   * `wait`: a leader or a node is missing. `busy`: another backup has just taken a cut. `uncopied`: no node sends the Raft
   * group. `gap`: it must be copied again. `refused`: the nodes do not accept a cut.
   */
  readonly kind: 'wait' | 'busy' | 'uncopied' | 'gap' | 'refused'
  readonly group: number
  readonly error: BackupError
}

export interface CutCluster extends CopiedCluster {
  readonly cutMs: number
}

/** The ids of the topics to copy. Undefined selects all, including those that are created meanwhile. */
type Selection = (catalogue: CatalogueContents) => ReadonlySet<number> | undefined

export class Cutter {
  readonly #run: BackupRun
  readonly #select: Selection
  #topics: ReadonlySet<number> | undefined
  #plans: readonly GroupPlan[] = []

  constructor(run: BackupRun, select: Selection) {
    this.#run = run
    this.#select = select
    run.copies.takeLeases()
  }

  /** Copies the Raft groups that have no copy, and follows the others meanwhile. It precedes each `cut`. */
  async copyMissing(): Promise<Setback | undefined> {
    const run = this.#run
    const { copies } = run
    const noCatalogue = copies.get(CATALOGUE_GROUP) ? undefined : await this.#copy(run.cataloguePlan)
    if (noCatalogue !== undefined) return noCatalogue
    const catalogue = await this.#catalogue()
    this.#topics = this.#select(catalogue)
    this.#plans = run.plan(catalogue, this.#topics)
    copies.keepOnly([run.cataloguePlan, ...this.#plans])
    const missing = this.#plans.filter(({ group }) => copies.get(group) === undefined)
    const copied = new AbortController()
    let setback: Setback | undefined
    const copy = async (): Promise<void> => {
      setback = await this.#each(missing, plan => this.#copy(plan)).finally(() => copied.abort())
    }
    const follow = async (): Promise<void> => {
      for (await sleep(FOLLOW_MS, copied.signal); !copied.signal.aborted; await sleep(FOLLOW_MS, copied.signal))
        await this.follow()
    }
    await run.together([copy, follow])
    return setback
  }

  /**
   * Fetches the frames that the copies lack. A failure shows again when the copy is completed.
   * @param only default: all Raft groups
   */
  async follow(only?: ReadonlySet<number>): Promise<void> {
    const { copies, nodes, cataloguePlan } = this.#run
    // Waiting for a silent node once for each of its partitions would let the leases on other nodes expire.
    const failed = new Set<string>()
    for (const plan of [cataloguePlan, ...this.#plans]) {
      const urls = plan.urls.filter(url => !failed.has(url))
      if (copies.get(plan.group) === undefined || urls.length === 0 || only?.has(plan.group) === false) continue
      const failure = await copies.extend({ ...plan, urls })
      if (failure === undefined) continue
      for (const url of urls) if (nodes.silent.has(url)) failed.add(url)
      // Only a current catalogue shows that a partition which cannot be copied was moved or deleted.
      if (plan === cataloguePlan && failure.errors.some(isGap)) copies.forget(plan.group)
    }
  }

  /** Takes a cut, and completes the copies up to it. @param failures the number of attempts that have just failed */
  async cut(failures: number): Promise<CutCluster | Setback> {
    const run = this.#run
    const { nodes, cataloguePlan, signal } = run
    const holdMs = Math.min(FIRST_HOLD_MS * 2 ** failures, HOLD_MS_MAX)
    const cut = await nodes.first(cataloguePlan.urls, source =>
      takeCut(source, this.#topics, holdMs, signal).catch(unlessFinal),
    )
    if (cut instanceof Error) return noCut(cut)
    const unfinished = await this.#complete([cataloguePlan], cut)
    if (unfinished !== undefined) return unfinished
    const catalogue = await this.#catalogue()
    const plans = run.plan(catalogue, this.#topics)
    return (await this.#complete(plans, cut)) ?? { catalogue, plans, cutMs: cut.timeMs }
  }

  async #catalogue(): Promise<CatalogueContents> {
    return catalogueOf(await this.#run.copies.get(CATALOGUE_GROUP)!.state())
  }

  async #copy(plan: GroupPlan): Promise<Setback | undefined> {
    // A partition is verified after the cut, but the catalogue is read before.
    const failure = await this.#run.copies.copy(plan, async copy => plan.group === CATALOGUE_GROUP && copy.verify())
    if (!(failure instanceof NoNodeHelped)) return undefined
    return { kind: failure.isLeaderless ? 'wait' : 'uncopied', group: plan.group, error: notCopied(plan, failure) }
  }

  /** Fetches the frames up to the cut, and only then verifies, which takes longer than a lease lasts. */
  async #complete(plans: readonly GroupPlan[], { commits }: Cut): Promise<Setback | undefined> {
    const { copies } = this.#run
    const copyAgain = (plan: GroupPlan, failure: Error): Setback => {
      copies.forget(plan.group)
      return { kind: 'gap', group: plan.group, error: notCopied(plan, failure) }
    }
    const extend = async (plan: GroupPlan): Promise<Setback | undefined> => {
      const until = commits.get(plan.group)
      if (until === undefined) throw notCopied(plan, new Error('the cut does not have it'))
      const failure = await copies.extend(plan, until)
      if (failure?.errors.some(isGap)) return copyAgain(plan, failure)
      return failure && { kind: 'wait', group: plan.group, error: notCopied(plan, failure) }
    }
    const verify = async (plan: GroupPlan): Promise<Setback | undefined> => {
      try {
        await copies.get(plan.group)!.verify()
        return undefined
      } catch (error) {
        if (!(error instanceof MillraceError)) throw error
        return copyAgain(plan, error)
      }
    }
    return (await this.#each(plans, extend)) ?? (await this.#each(plans, verify))
  }

  /** @returns one of the setbacks. While their causes last it is the same one, so that its repetitions can be counted */
  async #each(
    plans: readonly GroupPlan[],
    work: (plan: GroupPlan) => Promise<Setback | undefined>,
  ): Promise<Setback | undefined> {
    const waiting = plans.values()
    const setbacks: Setback[] = []
    const worker = async (): Promise<void> => {
      for (const plan of waiting) {
        this.#run.signal.throwIfAborted()
        const setback = await work(plan)
        if (setback !== undefined) setbacks.push(setback)
      }
    }
    await this.#run.together(Array.from({ length: COPIES_AT_ONCE }, () => worker))
    return setbacks.sort((a, b) => Number(a.kind === 'wait') - Number(b.kind === 'wait') || a.group - b.group)[0]
  }
}

/** The pause before the next attempt. It is random after a collision, so that two backups do not collide again. */
export function retryPauseMs({ kind }: Setback, failures: number, maxMs: number): number {
  return kind === 'busy'
    ? FIRST_RETRY_MS * Math.random()
    : Math.min(FIRST_RETRY_MS * Math.ceil((failures + 1) / 3), maxMs)
}

function noCut(failure: MillraceError | NoNodeHelped): Setback {
  const message = `the backup has no cut: ${failure.message}; see cluster status, or select other topics with --topic`
  const setback = { group: CATALOGUE_GROUP, error: new BackupError('SOURCE_FAILED', message, failure) }
  if (failure instanceof NoNodeHelped) return { ...setback, kind: failure.isRefusal ? 'refused' : 'wait' }
  return { ...setback, kind: failure.code === 'THROTTLED' ? 'busy' : 'wait' }
}

/** All nodes pass a cut to the same leader, so a failed attempt is not repeated through the next one. */
function unlessFinal(error: unknown): MillraceError {
  if (error instanceof MillraceError && (error.code === 'CHANGE_IN_PROGRESS' || error.code === 'THROTTLED'))
    return error
  throw error
}

/** Whether a replica lacks the next frames of a copy, or they cannot be replayed. */
function isGap({ code }: MillraceError): boolean {
  return code === 'CHANGE_IN_PROGRESS' || code === 'RANGE_DAMAGED' || code === 'INTERNAL'
}
