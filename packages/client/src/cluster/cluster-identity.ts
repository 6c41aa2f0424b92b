/**
 * Pins the client to one cluster id, because an advertised address may lead to another cluster, which must not receive
 * our records. The client does adopt the new id that a restore or recovery gives its cluster.
 */
import type { DescribeClusterResponse } from '@millrace/proto'
import type { ConnectionPool } from '../transport/connection.ts'

type Ids = Pick<DescribeClusterResponse, 'clusterId' | 'originClusterId'>

interface IdentityOptions {
  /** The URLs passed to `connect`. */
  readonly urls: readonly string[]
  readonly callTimeoutMs: number
}

export class ClusterIdentity {
  readonly #pool: ConnectionPool
  readonly #options: IdentityOptions
  readonly #onRestored: () => void
  #ids: Ids | undefined
  #isChecking = false

  /** @param onRestored called when the cluster id changes, which invalidates all cached metadata */
  constructor(pool: ConnectionPool, options: IdentityOptions, onRestored: () => void) {
    this.#pool = pool
    this.#options = options
    this.#onRestored = onRestored
  }

  get isKnown(): boolean {
    return this.#ids !== undefined
  }

  /**
   * Pins the cluster id from the first response, and the id that the cluster had before any restore. Older nodes do not
   * report the latter, so it defaults to the former.
   */
  noteFirst({ clusterId, originClusterId }: Ids): void {
    if (clusterId !== '') this.#ids ??= { clusterId, originClusterId: originClusterId || clusterId }
  }

  /**
   * Returns false for another cluster's id, and then checks in the background whether that cluster is a restore of
   * ours.
   */
  isOurs(clusterId: string): boolean {
    if (this.#ids === undefined || clusterId === '' || clusterId === this.#ids.clusterId) return true
    if (!this.#isChecking) void this.#followRestore(this.#ids, clusterId)
    return false
  }

  /**
   * Adopts a restored cluster's id, but only if that cluster responds at a configured URL and the old one at none.
   * Otherwise it may be a trial restore that runs beside the original.
   */
  async #followRestore(old: Ids, clusterId: string): Promise<void> {
    const { urls, callTimeoutMs: timeoutMs } = this.#options
    this.#isChecking = true
    const results = await Promise.allSettled(
      urls.map(async url => this.#pool.get(url).cluster.describeCluster({}, { timeoutMs })),
    )
    this.#isChecking = false
    const answers = results.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
    const { originClusterId } = old
    const isRestored = answers.some(ids => ids.clusterId === clusterId && ids.originClusterId === originClusterId)
    if (!isRestored || answers.some(ids => ids.clusterId === old.clusterId)) return
    this.#ids = { clusterId, originClusterId }
    this.#onRestored()
  }
}
