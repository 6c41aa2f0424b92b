/** Keeps a number of sessions going, each replaced by a new one when it has ended, and notices when they stall. */
import { setTimeout as sleep } from 'node:timers/promises'
import { seededRandom } from '../../linearizability/random-history.ts'
import type { Balancer } from './balancer.ts'
import { Session } from './session.ts'

export interface SessionsLoad {
  /** At a time. */
  readonly sessions: number
  /** Average chunk rate of each session while the nodes respond. */
  readonly chunksPerSecond: number
  /** Decides what sessions send and what tabs do. Timing is left to the machine. */
  readonly seed: number
}

/** How long a writer or a tab may get nowhere while a majority of the nodes runs. */
const PATIENCE_MS = 45_000
const POLL_MS = 50
const FORK_CHANCE = 0.15

export class Sessions {
  /** Also those that have ended. */
  readonly all: Session[] = []
  readonly #running = new Set<Session>()
  readonly #closing = new AbortController()
  #failure: Error | undefined

  constructor(balancer: Balancer, load: SessionsLoad) {
    const seeds = seededRandom(load.seed)
    for (let user = 0; user < load.sessions; user++)
      void this.#runUser(balancer, load, user, seededRandom(Math.floor(seeds() * 2 ** 20)))
  }

  /** Resolves when half of the sessions have stored a chunk that is sent from now on, and then all that the others have sent. */
  async written(): Promise<void> {
    await this.#stored(1, Math.floor(this.#running.size / 2))
    await this.#stored(0, 0)
  }

  /** Resolves when each tab shows all that is acknowledged by now. */
  shown(): Promise<void> {
    const goals = [...this.#running].flatMap(({ name, tabs, acknowledged }) =>
      tabs.map(tab => ({ name, tab, acknowledged })),
    )
    return this.#awaitStragglers(() =>
      goals
        .filter(({ tab, acknowledged }) => tab.chunks.length < acknowledged && !tab.isAtEnd)
        .map(({ name, tab, acknowledged }) => {
          return `a tab of ${name} at node ${tab.node + 1}, with ${tab.chunks.length} of ${acknowledged} chunks`
        }),
    )
  }

  /** Closes all sessions, and resolves when their tabs have seen that. */
  close(): Promise<void> {
    this.#closing.abort()
    return this.#awaitStragglers(() => [...this.#running].map(({ name }) => `the end of ${name}`))
  }

  /** Never rejects: the next wait does. */
  async #runUser(balancer: Balancer, load: SessionsLoad, user: number, random: () => number): Promise<void> {
    for (let number = 0; !this.#closing.signal.aborted; number++) {
      const name = `user-${user}/chat-${number}`
      const seed = Math.floor(random() * 2 ** 20)
      const [isFork, recent] = [random() < FORK_CHANCE, this.all.at(-Math.ceil(random() * load.sessions))]
      const source = isFork && recent !== undefined && recent.tabs[0].chunks.length > 0 ? recent : undefined
      const session = new Session({ balancer, name, seed, chunksPerSecond: load.chunksPerSecond, source })
      this.all.push(session)
      this.#running.add(session)
      try {
        await session.run(this.#closing.signal)
      } catch (error) {
        this.#failure ??= new Error(`${name}: ${String(error)}`, { cause: error })
        return
      }
      this.#running.delete(session)
    }
  }

  /** @param more chunks beyond those that are sent by now */
  #stored(more: number, behindMax: number): Promise<void> {
    const goals = [...this.#running].map(session => ({ session, count: session.sent.length + more }))
    const behind = (): string[] =>
      goals
        .filter(({ session, count }) => session.acknowledged < count && !session.isClosed)
        .map(({ session }) => `the writer of ${session.name}, after ${session.acknowledged} chunks`)
    return this.#awaitStragglers(behind, behindMax)
  }

  /** Resolves when `behind` names no more than `behindMax`. */
  async #awaitStragglers(behind: () => readonly string[], behindMax: number = 0): Promise<void> {
    for (const endMs = performance.now() + PATIENCE_MS; ; await sleep(POLL_MS)) {
      if (this.#failure !== undefined) throw this.#failure
      const stalled = behind()
      if (stalled.length <= behindMax) return
      if (performance.now() > endMs)
        throw new Error(`${stalled.length} stalled for ${PATIENCE_MS} ms, such as ${stalled.slice(0, 3).join('; ')}`)
    }
  }
}
