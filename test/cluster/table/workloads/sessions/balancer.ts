/** What a load balancer with retries does for writers: it sends a request to one node after the other until one answers. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterUser, HttpOptions } from '../../../../end-to-end/base/testkit.ts'
import { TOPIC } from './chunks.ts'

/** A frozen node gets the request all the same, and handles it long after another node has. */
const ATTEMPT_MS = 1_500
export const RETRY_MS = 200
/** Statuses that ask for another attempt. All others are final, 500 too. */
export const RETRIED: readonly number[] = [429, 502, 503, 504]

export class Balancer {
  /** Ends all requests and pauses of a run. */
  readonly signal: AbortSignal
  readonly cluster: ClusterUser
  /** Until when a node that has not answered in time is left out, by its URL. */
  readonly #avoidedUntilMs = new Map<string, number>()
  #turn = 0

  constructor(cluster: ClusterUser, signal: AbortSignal) {
    this.cluster = cluster
    this.signal = signal
  }

  get urls(): readonly string[] {
    return this.cluster.urls
  }

  /** @param target the name of a stream, and perhaps a query */
  async send(target: string, options: HttpOptions = {}): Promise<Response> {
    for (let node = this.#turn++; ; node++) {
      const url = this.urls[node % this.urls.length]!
      const isAvoided = performance.now() < (this.#avoidedUntilMs.get(url) ?? 0)
      const response = isAvoided ? undefined : await this.#attempt(url, target, options)
      if (response !== undefined) return response
      await sleep(RETRY_MS, undefined, { signal: this.signal })
    }
  }

  async #attempt(url: string, target: string, options: HttpOptions): Promise<Response | undefined> {
    const signal = AbortSignal.timeout(ATTEMPT_MS)
    try {
      const response = await this.cluster.fetch(url + pathOf(target), { ...options, signal })
      if (!RETRIED.includes(response.status)) return response
    } catch (error) {
      assertBroken(error)
      if (signal.aborted) this.#avoidedUntilMs.set(url, performance.now() + ATTEMPT_MS)
    }
    return undefined
  }
}

export function pathOf(target: string): string {
  return `/v1/streams/${TOPIC}/${target}`
}

/** @throws the error itself unless it is one of a connection */
export function assertBroken(error: unknown): void {
  const { code = '' } = error as NodeJS.ErrnoException
  if (!['ECONNREFUSED', 'ECONNRESET', 'EPIPE', 'ABORT_ERR'].includes(code)) throw error
}

/** @throws Error with the answer, unless it is a success */
export async function assertOk(response: Response, what: string): Promise<void> {
  if (!response.ok) throw new Error(`${what} was answered with ${response.status} ${(await response.text()).trim()}`)
}
