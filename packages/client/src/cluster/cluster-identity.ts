/**
 * The cluster that a client appends to. An address that a node advertises may lead to a node of another cluster, which must not
 * get our records. But a restore or recovery gives our own cluster a new id, and the client follows that.
 */
import type { DescribeClusterResponse } from '@millrace/proto'
import type { ConnectionPool } from '../transport/connection.ts'

type Ids = Pick<DescribeClusterResponse, 'clusterId' | 'originClusterId'>

interface IdentityOptions {
  /** The URLs that the program has given. */
  readonly urls: readonly string[]
  readonly callTimeoutMs: number
}

export class ClusterIdentity {
  readonly #pool: ConnectionPool
  readonly #options: IdentityOptions
  readonly #onRestored: () => void
  #ids: Ids | undefined
  #isChecking = false

  /** @param onRestored called when the cluster has a new id, so that its nodes and topics may have changed in any way */
  constructor(pool: ConnectionPool, options: IdentityOptions, onRestored: () => void) {
    this.#pool = pool
    this.#options = options
    this.#onRestored = onRestored
  }

  get isKnown(): boolean {
    return this.#ids !== undefined
  }

  /** The first node that answers decides. One of an earlier version knows no origin, so its cluster counts as that. */
  noteFirst({ clusterId, originClusterId }: Ids): void {
    if (clusterId !== '') this.#ids ??= { clusterId, originClusterId: originClusterId || clusterId }
  }

  /** False for a node of another cluster. The client then checks in the background whether that one has replaced ours. */
  isOurs(clusterId: string): boolean {
    if (this.#ids === undefined || clusterId === '' || clusterId === this.#ids.clusterId) return true
    if (!this.#isChecking) void this.#followRestore(this.#ids, clusterId)
    return false
  }

  /** A rehearsed restore has our origin too. So the new cluster must answer at a given URL, and the old one at none. */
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
