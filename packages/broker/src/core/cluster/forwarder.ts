/**
 * Forwards calls to leaders, with bounded concurrency. Long polls have a separate limit, so that they never block
 * appends. Callers must not forward a call that was already forwarded.
 */
import { MillraceError, Semaphore } from '@millrace/record'
import { toMillraceError } from '../../base/support/connect-error.ts'
import type { BrokerCounters } from '../../base/support/counters.ts'
import type { NodeDirectory, PeerClients } from './node-directory.ts'

export interface ForwardLimits {
  readonly forwardsMax: number
  readonly takesMax: number
}

/** Maximum background calls in flight to one node, leaving streams on the connection for client calls. */
const BACKGROUND_MAX = 128

export class Forwarder {
  readonly #directory: NodeDirectory
  readonly #limits: ForwardLimits
  readonly #counters: Pick<BrokerCounters, 'forwards' | 'forwardsFailed'>
  readonly #running: Record<keyof ForwardLimits, number> = { forwardsMax: 0, takesMax: 0 }
  /** One semaphore per node, so that a frozen node does not block background calls to the others. */
  readonly #background = new Map<number, Semaphore>()

  constructor(
    directory: NodeDirectory,
    limits: ForwardLimits,
    counters: Pick<BrokerCounters, 'forwards' | 'forwardsFailed'>,
  ) {
    this.#directory = directory
    this.#limits = limits
    this.#counters = counters
  }

  /**
   * @param limit the concurrency limit that applies; default `forwardsMax`
   * @throws MillraceError THROTTLED when too many calls are in flight, UNREACHABLE, and the other node's errors
   */
  async run<T>(
    node: number,
    call: (clients: PeerClients) => Promise<T>,
    limit: keyof ForwardLimits = 'forwardsMax',
  ): Promise<T> {
    const running = this.#running[limit]
    const max = this.#limits[limit]
    if (running >= max) {
      const name = `limits.${limit}`
      throw new MillraceError('THROTTLED', `${running} calls are being forwarded to other nodes, the limit (${name})`, {
        details: { limit: name, value: max },
      })
    }
    const clients = this.#directory.clients(node)
    this.#running[limit]++
    this.#counters.forwards++
    try {
      return await call(clients)
    } catch (error) {
      this.#counters.forwardsFailed++
      throw toMillraceError(error)
    } finally {
      this.#running[limit]--
    }
  }

  /**
   * Sends an internal call to another node. Forwarded calls may depend on it, so it is exempt from their limits and
   * queues instead of failing. The caller must bound the number of such calls.
   *
   * @throws MillraceError UNREACHABLE, and the other node's errors
   */
  async runInBackground<T>(node: number, call: (clients: PeerClients) => Promise<T>): Promise<T> {
    const turns = this.#background.get(node) ?? new Semaphore(BACKGROUND_MAX)
    this.#background.set(node, turns)
    try {
      return await turns.run(() => call(this.#directory.clients(node)))
    } catch (error) {
      throw toMillraceError(error)
    }
  }
}
