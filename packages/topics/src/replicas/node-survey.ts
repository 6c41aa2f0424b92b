/**
 * Finds the nodes that new replicas should avoid, for the leader of the catalogue.
 *
 * A placement lasts, so a node must not count as down only because it has not been asked yet, or is just connecting.
 * The first survey that misses a node therefore waits for it. Those that follow soon do not wait again.
 */
import type { Clock } from '@millrace/raft-node'
import type { AvoidedNodes } from '../placement/replica-load.ts'

/** How long a survey waits for a missing node. A running peer is dialled at least once a second. */
const WAIT_MS = 1_500
const RETRY_MS = 100
/** How long an answer is used, so that a burst of new topics asks each node once. */
const ANSWER_TTL_MS = 500
/** How long after its last failure a node is not waited for. */
const MISSING_TTL_MS = 10_000
/** The shorter wait for a node that was missing and is connected: it may have returned, or still be frozen. */
const RETURN_WAIT_MS = 200

export interface NodeSurveyOptions {
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>
  readonly nodeId: number
  readonly members: () => readonly number[]
  readonly isConnected: (node: number) => boolean
  /** Asks a node, which may be this one. Rejects if the node does not respond in time. */
  readonly canStore: (node: number) => Promise<boolean>
}

type Finding = 'stores' | 'full' | 'missing'

export class NodeSurvey {
  readonly #options: NodeSurveyOptions
  readonly #findings = new Map<number, { readonly finding: Finding; readonly atMs: number }>()
  /** The requests in flight, at most one for each node. */
  readonly #requests = new Map<number, Promise<Finding>>()

  constructor(options: NodeSurveyOptions) {
    this.#options = options
  }

  /** The members that are down or cannot store. Resolves within two seconds, and never rejects. */
  async avoided(): Promise<AvoidedNodes> {
    const members = this.#options.members()
    const findings = await Promise.all(members.map(node => this.#find(node)))
    const nodesWith = (finding: Finding): readonly number[] => members.filter((_, at) => findings[at] === finding)
    const missing = nodesWith('missing')
    // A leader hears from a majority. If fewer have answered, the connected nodes are busy rather than frozen.
    const areBusy = 2 * missing.length >= members.length
    return { full: nodesWith('full'), down: missing.filter(node => !(areBusy && this.#isConnected(node))) }
  }

  async #find(node: number): Promise<Finding> {
    const { clock } = this.#options
    const startMs = clock.monotonicMs()
    const { finding: last, atMs = Number.NEGATIVE_INFINITY } = this.#findings.get(node) ?? {}
    if (last === 'missing' && startMs - atMs < MISSING_TTL_MS)
      return this.#isConnected(node) ? this.#ask(node, RETURN_WAIT_MS) : this.#note(node, 'missing')
    if (last !== undefined && startMs - atMs < ANSWER_TTL_MS && this.#isConnected(node)) return last
    for (let leftMs = WAIT_MS; leftMs > 0; leftMs = startMs + WAIT_MS - clock.monotonicMs()) {
      const finding = this.#isConnected(node) ? await this.#ask(node, leftMs) : 'missing'
      if (finding !== 'missing') return finding
      await new Promise<void>(resolve => void clock.setTimer(RETRY_MS, resolve))
    }
    return this.#note(node, 'missing')
  }

  /** Waits at most `limitMs` for a node's answer. A later answer is noted for the next survey. */
  #ask(node: number, limitMs: number): Promise<Finding> {
    const { clock, canStore } = this.#options
    const request =
      this.#requests.get(node) ??
      canStore(node)
        .then(
          stores => this.#note(node, stores ? 'stores' : 'full'),
          (): Finding => 'missing',
        )
        .finally(() => this.#requests.delete(node))
    this.#requests.set(node, request)
    return new Promise(resolve => {
      const timer = clock.setTimer(limitMs, () => resolve('missing'))
      void request.then(resolve).then(() => timer.cancel())
    })
  }

  #note(node: number, finding: Finding): Finding {
    this.#findings.set(node, { finding, atMs: this.#options.clock.monotonicMs() })
    return finding
  }

  #isConnected(node: number): boolean {
    return node === this.#options.nodeId || this.#options.isConnected(node)
  }
}
