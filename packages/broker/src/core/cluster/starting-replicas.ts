/**
 * The replicas with which a node starts, and which of them have not been level with their leader since. A rolling
 * restart must not go on before that. But a replica that makes no progress is given up after a while: its
 * partition may have lost its majority, and the node serves all others. One whose partition has halted is given up at once.
 */
import type { Topics } from '@millrace/topics'

/** A replica is given up that has made no progress for so long. */
const GIVEN_UP_MS = 45_000
/** Leaders that are asked at a time. */
const QUESTIONS_MAX = 64

/** A partition that this node cannot serve as it should. */
export interface PartitionTrouble {
  readonly topic: string
  readonly partition: number
  readonly what: string
}

interface StartingReplica {
  trouble: PartitionTrouble
  /** Grows while the replica comes closer to its leader. */
  progress: number
  progressAtMs: number
  /** What the leader had committed when it was asked; undefined: it has not answered yet. */
  target: number | undefined
  isAsked: boolean
}

export const NO_LEADER = 'has no leader that this node knows'

export class StartingReplicas {
  readonly #topics: Pick<Topics, 'list' | 'replicas'>
  readonly #failedGroups: () => readonly number[]
  readonly #left = new Map<number, StartingReplica>()
  #questions = 0

  /** @param failedGroups those whose replica cannot run here, so that nobody should wait for it */
  constructor(
    topics: Pick<Topics, 'list' | 'replicas'>,
    { nodeId, nowMs }: { readonly nodeId: number; readonly nowMs: number },
    failedGroups: () => readonly number[],
  ) {
    this.#topics = topics
    this.#failedGroups = failedGroups
    for (const { name, partitions } of topics.list())
      for (const { partition, group, replicas } of partitions) {
        if (!replicas.some(({ node }) => node === nodeId)) continue
        const trouble = { topic: name, partition, what: 'is not open yet' }
        this.#left.set(group, { trouble, progress: -1, progressAtMs: nowMs, target: undefined, isAsked: false })
      }
  }

  get areLevel(): boolean {
    return this.#left.size === 0
  }

  /** Those that have made progress lately. */
  waiting(nowMs: number): readonly PartitionTrouble[] {
    return this.#troubles(({ progressAtMs }) => nowMs - progressAtMs < GIVEN_UP_MS)
  }

  givenUp(nowMs: number): readonly PartitionTrouble[] {
    return this.#troubles(({ progressAtMs }) => nowMs - progressAtMs >= GIVEN_UP_MS)
  }

  /** Must be called from time to time. */
  look(nowMs: number): void {
    const open = new Map(this.#topics.replicas().map(({ handle }) => [handle.group, handle]))
    const placed = new Set(this.#topics.list().flatMap(({ partitions }) => partitions.map(({ group }) => group)))
    for (const group of this.#failedGroups()) placed.delete(group)
    for (const [group, replica] of this.#left) {
      const handle = open.get(group)
      // A leader that serves is level with itself.
      if (!placed.has(group) || handle?.leading === true) this.#left.delete(group)
      else if (handle === undefined) note(replica, 'is not open yet', open.size, nowMs)
      else if (handle.status().applyFailure?.isEverywhere) giveUp(replica, 'has halted')
      else if (handle.leaderNode === 0) note(replica, NO_LEADER, replica.progress, nowMs)
      else {
        const { applied, lastIndex, receiving } = handle.status()
        if (replica.target !== undefined && applied >= replica.target) this.#left.delete(group)
        note(replica, 'is not level with its leader yet', applied + lastIndex + (receiving?.bytes ?? 0), nowMs)
        this.#ask(replica, handle)
      }
    }
  }

  #ask(replica: StartingReplica, handle: { readIndex(): Promise<number> }): void {
    if (replica.isAsked || this.#questions >= QUESTIONS_MAX) return
    replica.isAsked = true
    this.#questions++
    handle
      .readIndex()
      .then(
        index => {
          replica.target = index
        },
        // The leader has changed, or has not begun: it is asked again.
        () => {
          replica.isAsked = false
        },
      )
      .finally(() => this.#questions--)
  }

  #troubles(isMeant: (replica: StartingReplica) => boolean): readonly PartitionTrouble[] {
    return [...this.#left.values()].filter(isMeant).map(({ trouble }) => trouble)
  }
}

function giveUp(replica: StartingReplica, what: string): void {
  replica.trouble = { ...replica.trouble, what }
  replica.progressAtMs = Number.NEGATIVE_INFINITY
}

function note(replica: StartingReplica, what: string, progress: number, nowMs: number): void {
  if (replica.trouble.what !== what) replica.trouble = { ...replica.trouble, what }
  if (progress === replica.progress) return
  replica.progress = progress
  replica.progressAtMs = nowMs
}
