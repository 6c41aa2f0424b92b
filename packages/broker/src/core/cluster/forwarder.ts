/**
 * Forwards calls to the node that leads, and counts them. Only so many may run at a time. Those that wait for records have
 * a limit of their own, so that they never keep others from appending. Callers must not forward a call that another node
 * has forwarded already.
 */
import { MillraceError, Semaphore } from '@millrace/record'
import { toMillraceError } from '../../base/support/connect-error.ts'
import type { BrokerCounters } from '../../base/support/counters.ts'
import type { NodeDirectory, PeerClients } from './node-directory.ts'

export interface ForwardLimits {
  readonly forwardsMax: number
  readonly takesMax: number
}

/** Background calls in flight to one node. They leave room on its connection for those of clients. */
const BACKGROUND_MAX = 128

export class Forwarder {
  readonly #directory: NodeDirectory
  readonly #limits: ForwardLimits
  readonly #counters: Pick<BrokerCounters, 'forwards' | 'forwardsFailed'>
  readonly #running: Record<keyof ForwardLimits, number> = { forwardsMax: 0, takesMax: 0 }
  /** By node, so that one that is frozen does not hold up the calls to others. */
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
   * @param limit that counts for this call. Default: the one for calls that are answered at once
   * @throws MillraceError THROTTLED when too many calls are in flight, UNREACHABLE, and errors of the other node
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
   * A call of this node's own, for which forwarded calls may be waiting. So it does not count towards their limits, and waits for
   * its turn. The caller must bound the number of such calls.
   *
   * @throws MillraceError UNREACHABLE, and errors of the other node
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
