/**
 * Asks the cluster whether a node may stop, and waits for approval.
 *
 * If two nodes cannot both stop, at most one is approved: each announces that it is leaving before its final check, so
 * at least one sees the other. Both may withdraw, and retry after a random backoff.
 */
import { ClusterService, StopStage } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import type { NodeReport } from './cluster-summary.ts'
import { type ClusterTarget, nodeUrl } from './cluster-target.ts'
import { ask, describeCluster } from './node-api.ts'
import { nodeReports, statusThrough } from './node-reports.ts'
import type { Commits } from './replica-faults.ts'
import { commitsOf, decideStop, isRunning, leadersIn, type StopVerdict } from './stop-decision.ts'

/** Base backoff between checks. Jitter makes it up to twice as long. */
const BACKOFF_MS = 500
/** How long to keep retrying while no node responds, as when the DNS names of all pods have been removed. */
const SILENCE_MS_MAX = 15_000

export interface StopWait {
  readonly waitMs: number
  readonly signal: AbortSignal
  /** Called after each failed check with the reason why the node may not stop yet. */
  readonly waiting: (reason: string) => void
}

export class StopRequest {
  readonly #target: ClusterTarget
  readonly #node: number
  /** The Raft groups' commit indexes at the last check whether the node may stop. Undefined before the first. */
  #commits: Commits | undefined
  /**
   * URL at which this command announces that the node is about to stop. Undefined if the node does not support that, or
   * no other node is running.
   */
  #noticeUrl: string | undefined
  #hasAnnounced = false

  constructor(target: ClusterTarget, node: number) {
    this.#target = target
    this.#node = node
  }

  /**
   * Checks once whether the node may stop, without announcing anything.
   * @throws CliError for an unknown node
   */
  check(): Promise<StopVerdict> {
    return this.#check(false)
  }

  async #check(isStopping: boolean): Promise<StopVerdict> {
    const reports = await this.#reports()
    const verdict = decideStop(this.#node, reports, { earlier: this.#commits, isStopping })
    this.#commits = commitsOf(reports)
    return verdict
  }

  /**
   * Waits until the node may stop. Other nodes then no longer count it towards a majority.
   *
   * @returns the last verdict, which is negative after a timeout or abort
   * @throws CliError for an unknown node
   */
  async wait({ waitMs, signal, waiting }: StopWait): Promise<StopVerdict> {
    const deadline = performance.now() + waitMs
    for (;;) {
      const verdict = await this.#attemptWithRetries(signal)
      if (verdict.mayStop) return verdict
      if (performance.now() < deadline) {
        waiting(verdict.reason)
        await sleep(BACKOFF_MS * (1 + Math.random()), signal)
        if (!signal.aborted) continue
      }
      await this.#announce(StopStage.UNSPECIFIED)
      return verdict
    }
  }

  /**
   * Checks whether the node may stop, and retries transient errors: a shutdown hook stops the node even if this command
   * fails. Fails immediately if the cluster has never responded.
   */
  async #attemptWithRetries(signal: AbortSignal): Promise<StopVerdict> {
    const deadline = performance.now() + SILENCE_MS_MAX
    for (;;) {
      try {
        return await this.#attempt()
      } catch (error) {
        const isTransient = error instanceof MillraceError && error.retryable && this.#commits !== undefined
        if (!isTransient || signal.aborted || performance.now() > deadline) throw error
      }
      await sleep(BACKOFF_MS, signal)
    }
  }

  async #attempt(): Promise<StopVerdict> {
    let verdict = await this.#check(true)
    if (verdict.mayStop && (await this.#announce(StopStage.LEAVING))) verdict = await this.#check(true)
    if (!verdict.mayStop) await this.#announce(StopStage.WAITING, verdict.reason)
    return verdict
  }

  /**
   * Publishes that the node is about to stop or waits to, or withdraws that notice.
   * @returns false if the node does not support such notices, or no other node is running
   */
  async #announce(stage: StopStage, reason = ''): Promise<boolean> {
    if (this.#noticeUrl === undefined) return false
    const request = { node: this.#node, stage, reason, renews: this.#hasAnnounced }
    await ask({ ...this.#target, urls: [this.#noticeUrl] }, ClusterService.method.announceStop, request)
    this.#hasAnnounced = true
    return true
  }

  async #reports(): Promise<readonly NodeReport[]> {
    const target = this.#target
    const cluster = await describeCluster(target)
    const reports = await nodeReports(target, cluster)
    const own = reports.find(({ node }) => node === this.#node)
    const isHeard = own?.status?.stopStage !== undefined && reports.some(other => other !== own && isRunning(other))
    this.#noticeUrl = isHeard ? nodeUrl(target, own.through ?? own.url) : undefined
    return own === undefined ? [...reports, await this.#removedNode(cluster.clusterId, reports)] : reports
  }

  /** Fetches the status of a removed node that the cluster no longer lists. It may still run, and even vote. */
  async #removedNode(clusterId: string, others: readonly NodeReport[]): Promise<NodeReport> {
    const node = this.#node
    for (const url of this.#target.urls) {
      const status = await statusThrough(this.#target, url, { clusterId, node })
      if (status !== undefined) return { node, url, status }
    }
    const followers = [...leadersIn(others).values()].flatMap(({ status }) => status.followers)
    if (followers.some(follower => follower.node === node)) return { node, url: '', status: undefined }
    throw new CliError(`node ${node} does not belong to the cluster`, EXIT.usage)
  }
}
