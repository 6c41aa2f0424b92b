/** A store with several groups whose journal is open, and the frames that it has acknowledged. */
import type { Frame } from '@millrace/record'
import type { GroupLog, LogStore } from '../contract/log-store.ts'
import type { SegmentedLogStoreOptions } from '../store/store-options.ts'
import { FaultDisk, seededRandom } from './fault-disk.ts'
import { written } from './log-store-contract.ts'
import { ManualClock } from './manual-clock.ts'
import { openOn } from './store-on.ts'
import { TestLog, testBase } from './test-log.ts'

export class JournaledStore {
  readonly disk: FaultDisk
  readonly clock: ManualClock = new ManualClock()
  /** By group: 0, 1 and 2. */
  readonly logs: GroupLog[] = []
  readonly acknowledged: readonly Frame[][] = [[], [], []]
  store!: LogStore
  payloadBytes = 20

  private constructor(seed: number) {
    this.disk = new FaultDisk(seededRandom(seed))
  }

  /** Each group has one entry, in a segment, and the mark knows it. */
  static async open(options: Partial<SegmentedLogStoreOptions> = {}, seed: number = 1): Promise<JournaledStore> {
    const at = new JournaledStore(seed)
    const defaults = { clock: at.clock, segmentBytesMax: 1 << 24, journal: { savedWritesMin: 0 } }
    at.store = await openOn(at.disk, { ...defaults, ...options })
    for (const group of at.acknowledged.keys())
      at.logs.push(await at.store.create(group, { replicaId: 9, base: testBase() }))
    await at.append(0, 1, 2)
    await at.advance(1_000)
    return at
  }

  get files(): readonly string[] {
    return this.disk.files('log/journal/')
  }

  /** Appends one entry to each of the groups, at the same time. */
  async append(...groups: readonly number[]): Promise<void> {
    const appendOne = async (group: number): Promise<void> => {
      const log = this.logs[group]!
      const frame = new TestLog(group, log.end).next({ payload: new Uint8Array(this.payloadBytes).fill(log.end.index) })
      await written(log, { frames: [frame], commit: log.durable.index })
      this.acknowledged[group]!.push(frame)
    }
    await Promise.all(groups.map(appendOne))
  }

  /** Lets time pass, and the disk finish what is due. */
  async advance(ms: number): Promise<void> {
    this.clock.advance(ms)
    await new Promise<void>(resolve => this.clock.later(resolve))
  }
}
