/**
 * Keeps a handler's pause from undoing a resume. The handler may have decided before the resume, so under an older fence its
 * record is only returned, and the next handler decides again.
 */
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { KeyId } from '../tables/paused-keys.ts'

type State = Pick<ConsumerGroupState, 'handOuts'>

export class LatePauses {
  readonly #state: State
  /** The resumes of earlier leaders are unknown, so any of them may have followed these hand-outs. */
  readonly #inheritedFence: number
  /** By digest: the newest fence that was open at the key's last resume. The fences ascend. */
  readonly #fences = new Map<string, number>()

  constructor(state: State) {
    this.#state = state
    this.#inheritedFence = newestFence(state)
  }

  isLate({ digest }: KeyId, fence: number): boolean {
    return fence <= (this.#fences.get(digest) ?? this.#inheritedFence)
  }

  /** Follows an applied resume, also of a key that was not paused. */
  resumed(digest: string): void {
    const [oldest = Number.POSITIVE_INFINITY] = this.#state.handOuts.keys()
    for (const [other, fence] of this.#fences) {
      if (fence >= oldest) break
      this.#fences.delete(other)
    }
    this.#fences.delete(digest)
    this.#fences.set(digest, newestFence(this.#state))
  }
}

function newestFence({ handOuts }: State): number {
  return [...handOuts.keys()].at(-1) ?? 0
}
