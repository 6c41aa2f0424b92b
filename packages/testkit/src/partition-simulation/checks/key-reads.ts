/**
 * Reads by key on a replica, each compared with a scan of the committed log. The log grows and is trimmed during a read, so an
 * answer has to be right for some moment of it.
 */
import { MillraceError } from '@millrace/record'
import type { KeyReadResult, KeyRecord } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import { textOf } from '../cluster/frames.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'
import type { World } from '../cluster/world.ts'
import { type KeyLog, offsetsOf } from './key-log.ts'

export class KeyReads {
  readonly #world: World
  readonly #log: KeyLog

  constructor(world: World, log: KeyLog) {
    this.#world = world
    this.#log = log
  }

  /** @throws MillraceError where the replica cannot say now */
  async latest(on: SimReplica, key: string): Promise<KeyRecord | undefined> {
    const { replica } = on
    const { logStartOffset, highWatermark } = replica.core
    const record = await replica.keys.latest(Buffer.from(key)).catch(error => refused(on, error, false))
    const detail = (): string =>
      `node ${on.process.id} names ${record?.offset ?? 'none'} for ${key}, whose records are ${this.#offsetsNow(on, key)}`
    this.#world.trace?.(detail())
    this.#world.count('look-ups')
    const from = record === undefined ? replica.core.logStartOffset : record.offset + 1
    invariant(this.#log.between(key, from, highWatermark).length === 0, 'a look-up finds the newest record', detail)
    if (record === undefined) return undefined
    const isVisible = record.offset >= logStartOffset && record.offset < replica.core.highWatermark
    invariant(isVisible && isAsStored(on, key, record), 'a read by key returns records of that key', detail)
    return record
  }

  /** @throws MillraceError where the replica cannot say now; OFFSET_OUT_OF_RANGE */
  async read(on: SimReplica, key: string, from: number, bytesMax: number): Promise<KeyReadResult> {
    const { replica } = on
    const { highWatermark } = replica.core
    const result = await replica.keys
      .read(Buffer.from(key), from, bytesMax)
      .catch(error => refused(on, error, from < replica.core.logStartOffset || from > highWatermark))
    const { records, nextOffset } = result
    const detail = (): string =>
      `node ${on.process.id} returns ${offsetsOf(records)} for ${key} from ${from} to ${nextOffset} of ${result.highWatermark}, whose records are ${this.#offsetsNow(on, key)}`
    this.#world.trace?.(detail())
    this.#world.count('reads by key')
    const areOfKey = records.every(record => isAsStored(on, key, record))
    invariant(areOfKey, 'a read by key returns records of that key', detail)
    const isComplete = offsetsOf(records) === offsetsOf(this.#log.between(key, from, nextOffset))
    invariant(isComplete, 'a read by key returns each record once', detail)
    const isApplied = result.highWatermark >= highWatermark && result.highWatermark <= replica.core.highWatermark
    invariant(isApplied && nextOffset <= result.highWatermark, 'a read by key ends at what is applied', detail)
    invariant(nextOffset > from || from === result.highWatermark, 'a read by key moves on', detail)
    return result
  }

  #offsetsNow(
    {
      replica: {
        core: { logStartOffset, highWatermark },
      },
    }: SimReplica,
    key: string,
  ): string {
    return `${offsetsOf(this.#log.between(key, 0))} in a log from ${logStartOffset} to ${highWatermark}`
  }
}

function isAsStored({ partition }: SimReplica, key: string, { offset, timestamp, data }: KeyRecord): boolean {
  const stored = partition.records[offset]
  const hasKey = stored?.key === key && data.key !== null && textOf(data.key) === key
  return hasKey && stored.timestamp === timestamp && data.value !== null && stored.value === textOf(data.value)
}

/** Throws the error, or a violation if the read does not deserve it. */
function refused({ process }: SimReplica, error: unknown, isOutOfRange: boolean): never {
  if (!(error instanceof MillraceError)) throw error
  const { code, message } = error
  const isDeserved =
    code === 'REPLICA_BEHIND' ||
    (code === 'OFFSET_OUT_OF_RANGE' && isOutOfRange) ||
    (code === 'UNSUPPORTED' && !process.hasKeys())
  invariant(isDeserved, 'a valid read by key is not refused for good', () => `node ${process.id}: ${code}: ${message}`)
  throw error
}
