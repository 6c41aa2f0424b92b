/**
 * When records were appended. That stands in the log, so each look reads only what has changed since the last one: a group that
 * is stuck takes nothing.
 */
import { MillraceError, timestampAt } from '@millrace/record'
import type { Topics } from '@millrace/topics'
import { isControlAt } from './control-records.ts'

export interface LookedAtRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

interface KnownTime {
  readonly offset: number
  /** Undefined: it cannot be read here, which metrics say. */
  readonly timeMs: number | undefined
  readonly isControl: boolean
}

/** Records that are read at the same time: each may have a megabyte. */
const READS_MAX = 16

export class RecordTimes {
  readonly #topics: Pick<Topics, 'partition'>
  #known = new Map<string, KnownTime>()

  constructor(topics: Pick<Topics, 'partition'>) {
    this.#topics = topics
  }

  /**
   * @param records by a name, which stays the same while the record moves on
   * @returns milliseconds since 1970, for those that can be read
   */
  async timesOf(records: ReadonlyMap<string, LookedAtRecord>): Promise<ReadonlyMap<string, number>> {
    const before = this.#known
    const known = new Map<string, KnownTime>()
    const times = new Map<string, number>()
    const look = async ([name, record]: readonly [string, LookedAtRecord]): Promise<void> => {
      const { offset } = record
      let time = before.get(name)
      if (time?.offset !== offset) time = await this.#timeAt(record)
      known.set(name, time)
      if (time.timeMs !== undefined) times.set(name, time.timeMs)
    }
    const all = [...records]
    for (let at = 0; at < all.length; at += READS_MAX) await Promise.all(all.slice(at, at + READS_MAX).map(look))
    this.#known = known
    return times
  }

  /** Whether a record of the last look is a control record of a stream. */
  isControl(name: string): boolean {
    return this.#known.get(name)?.isControl === true
  }

  async #timeAt({ topic, partition, offset }: LookedAtRecord): Promise<KnownTime> {
    try {
      const read = await this.#topics.partition(topic, partition)?.read(offset, 1)
      const frame = read?.frames[0]
      return {
        offset,
        timeMs: frame && timestampAt(frame, offset),
        isControl: frame !== undefined && isControlAt(frame, offset),
      }
    } catch (error) {
      if (error instanceof MillraceError) return { offset, timeMs: undefined, isControl: false }
      throw error
    }
  }
}
