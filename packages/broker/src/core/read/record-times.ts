/**
 * Looks up the append times of records in the log. Each poll reads only offsets that changed since the last one, so a
 * stuck consumer group causes no reads.
 */
import { MillraceError, timestampAt } from '@millrace/record'
import type { Topics } from '@millrace/topics'
import { isControlAt } from './control-records.ts'

export interface PolledRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

interface KnownTime {
  readonly offset: number
  /** Append time, or undefined if the record cannot be read on this node. */
  readonly timeMs: number | undefined
  readonly isControl: boolean
}

/** Maximum concurrent record reads; each may be a megabyte. */
const READS_MAX = 16

export class RecordTimes {
  readonly #topics: Pick<Topics, 'partition'>
  #known = new Map<string, KnownTime>()

  constructor(topics: Pick<Topics, 'partition'>) {
    this.#topics = topics
  }

  /**
   * Looks up when records were appended.
   * @param records keyed by a cache key that stays the same across calls while the offset advances
   * @returns Unix milliseconds by cache key, omitting unreadable records
   */
  async timesOf(records: ReadonlyMap<string, PolledRecord>): Promise<ReadonlyMap<string, number>> {
    const before = this.#known
    const known = new Map<string, KnownTime>()
    const times = new Map<string, number>()
    const poll = async ([name, record]: readonly [string, PolledRecord]): Promise<void> => {
      const { offset } = record
      let time = before.get(name)
      if (time?.offset !== offset) time = await this.#timeAt(record)
      known.set(name, time)
      if (time.timeMs !== undefined) times.set(name, time.timeMs)
    }
    const all = [...records]
    for (let at = 0; at < all.length; at += READS_MAX) await Promise.all(all.slice(at, at + READS_MAX).map(poll))
    this.#known = known
    return times
  }

  /** Whether the record that was last looked up under this cache key is a stream's control record. */
  isControl(name: string): boolean {
    return this.#known.get(name)?.isControl === true
  }

  async #timeAt({ topic, partition, offset }: PolledRecord): Promise<KnownTime> {
    try {
      const read = await this.#topics.partition(topic, partition)?.core.read(offset, 1)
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
