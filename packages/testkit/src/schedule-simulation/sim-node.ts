/** A node: its clock, which may be wrong, and the product's time and schedules. */
import { ClusterLevel } from '@millrace/topics'
import type { PartitionReplica } from '@millrace/topics/scheduling'
import { ClusterTime, Schedules } from '@millrace/topics/scheduling'
import type { World } from '../consumer-simulation/world.ts'
import type { SimReplica } from './sim-replica.ts'

/** When the simulation begins, in milliseconds since 1970. */
export const START_MS = 1_800_000_000_000

type SchedulesOptions = ConstructorParameters<typeof Schedules>[0]
export type Catalogue = SchedulesOptions['machine']
export type AppendTo = NonNullable<Schedules['appendTo']>

export class SimNode {
  readonly id: number
  readonly replicas: SimReplica[] = []
  /** How far its clock is ahead of the real time. */
  aheadMs = 0
  time: ClusterTime
  schedules: Schedules
  readonly #world: World
  readonly #catalogue: Catalogue
  readonly #appendTo: AppendTo

  constructor(world: World, id: number, catalogue: Catalogue, appendTo: AppendTo) {
    this.id = id
    this.#world = world
    this.#catalogue = catalogue
    this.#appendTo = appendTo
    this.time = this.#newTime()
    this.schedules = this.#newSchedules()
  }

  /** Everything that was only in memory is gone. */
  restart(): void {
    this.time = this.#newTime()
    this.schedules = this.#newSchedules()
    for (const replica of this.replicas) replica.restart()
    this.begin()
  }

  /** Runs what waits in its partitions. */
  begin(): void {
    for (const { replica } of this.replicas) this.schedules.host(replica)
  }

  #newTime(): ClusterTime {
    const monotonicMs = (): number => this.#world.nowMs
    return new ClusterTime({ wallMs: () => START_MS + this.#world.nowMs + this.aheadMs, monotonicMs })
  }

  #newSchedules(): Schedules {
    const { time } = this
    const schedules = new Schedules({
      clock: {
        monotonicMs: () => this.#world.nowMs,
        setTimer: (delayMs, run) => {
          let isCancelled = false
          // A restarted node has other schedules.
          this.#world.after(Math.ceil(delayMs), () => !isCancelled && this.schedules === schedules && run())
          return {
            cancel: () => {
              isCancelled = true
            },
          }
        },
      },
      time,
      machine: this.#catalogue,
      level: new ClusterLevel(),
      hasSpace: () => true,
      replicas: (): PartitionReplica[] => this.replicas.map(({ replica }) => replica),
      recordsMax: 1_000_000,
      log: () => undefined,
    })
    schedules.appendTo = this.#appendTo
    return schedules
  }
}
