/**
 * Which chunk belongs to which session. Chunks are numbered in the order in which they are due, at equal distances. The
 * sessions that are being written take turns, so each has its chunks at equal distances too. Then the next ones follow.
 */

export const ACTIVE_SESSIONS = 50

/** What a model's answer is made of: about 100 bytes as JSON. */
export interface Chunk {
  readonly type: 'text-delta'
  readonly number: number
  readonly delta: string
}

const DELTA = 'and so the answer goes on, a few words at a time, '

export function chunkOf(number: number): Chunk {
  return { type: 'text-delta', number, delta: DELTA }
}

export class ChunkPlan {
  readonly sessions: number
  readonly chunksEach: number
  readonly chunksPerSecond: number

  /** @param sessions a multiple of {@link ACTIVE_SESSIONS} */
  constructor(sessions: number, chunksEach: number, chunksPerSecond: number) {
    this.chunksPerSecond = chunksPerSecond
    this.sessions = sessions
    this.chunksEach = chunksEach
  }

  get chunks(): number {
    return this.sessions * this.chunksEach
  }

  sessionOf(number: number): number {
    const earlierSessions = Math.floor(number / (ACTIVE_SESSIONS * this.chunksEach)) * ACTIVE_SESSIONS
    return earlierSessions + (number % ACTIVE_SESSIONS)
  }
}
