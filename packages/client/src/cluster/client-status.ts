/**
 * The client's status, for display and health checks. Components report and clear problems under their own keys, and
 * the worst problem is the status. If a component stops while reconnecting, its problem remains until a node responds.
 */
import { BehaviorSubject, type Observable } from 'rxjs'

/** The state of a client's connections and subscriptions. */
export type ClientStatus =
  /** The client has made no call yet. */
  | { readonly state: 'idle' }
  | { readonly state: 'connected' }
  /** An operation is being retried while it waits for a leader or a connection. */
  | { readonly state: 'reconnecting'; readonly what: string; readonly reason: string }
  /** A delivery window is full and nothing is being settled: the application is holding or dropping deliveries. */
  | {
      readonly state: 'stalled'
      readonly what: string
      readonly unsettled: number
      readonly unsettledBytes: number
      readonly windowCount: number
      readonly windowBytes: number
      readonly stalledMs: number
      readonly reason: string
    }
  | { readonly state: 'closed' }

export type Problem = Extract<ClientStatus, { state: 'reconnecting' | 'stalled' }>

export class StatusBoard {
  readonly #subject = new BehaviorSubject<ClientStatus>({ state: 'idle' })
  readonly #problems = new Map<object, Problem>()
  /** The last connection error of a call or stream that ended while reconnecting. Cleared when the cluster responds. */
  #lastProblem: Problem | undefined
  readonly status$: Observable<ClientStatus> = this.#subject.asObservable()

  get current(): ClientStatus {
    return this.#subject.value
  }

  /** Whether the status is `reconnecting` although no retrying call is left to clear it. */
  get needsAnswer(): boolean {
    return this.current.state !== 'closed' && this.#lastProblem !== undefined && this.#problems.size === 0
  }

  /** Sets or replaces the problem that a component (`source`) contributes to the client status. */
  report(source: object, problem: Problem): void {
    this.#problems.set(source, problem)
    this.#publish()
  }

  /** Clears a component's problem from the client status. Its success also proves that the cluster is reachable. */
  clear(source: object): void {
    const hasChanged = this.#problems.delete(source) || this.#lastProblem !== undefined || this.current.state === 'idle'
    this.#lastProblem = undefined
    if (hasChanged) this.#publish()
  }

  /** Records that the cluster responded to a call. */
  answered(): void {
    this.clear(this)
  }

  /**
   * Removes a stopped component from the client status. Its `reconnecting` problem remains until the cluster responds.
   */
  remove(source: object): void {
    const problem = this.#problems.get(source)
    if (problem === undefined) return
    this.#problems.delete(source)
    if (problem.state === 'reconnecting') this.#lastProblem = problem
    this.#publish()
  }

  close(): void {
    this.#lastProblem = undefined
    this.#subject.next({ state: 'closed' })
    this.#subject.complete()
  }

  /** Publishes the worst problem as the client status. `stalled` takes priority, because the application causes it. */
  #publish(): void {
    if (this.current.state === 'closed') return
    const problems = [...this.#problems.values()]
    const worst = problems.find(problem => problem.state === 'stalled') ?? problems[0] ?? this.#lastProblem
    this.#subject.next(worst ?? { state: 'connected' })
  }
}

/** Detects the duplicate statuses that consecutive reconnection attempts report. */
export function isSameStatus(a: ClientStatus, b: ClientStatus): boolean {
  return a.state === 'reconnecting' && b.state === a.state && a.what === b.what && a.reason === b.reason
}
