/** The files of a node as one process sees them: calls take time, so that other things happen meanwhile, and end with its crash. */
import type { GroupLog } from '@millrace/log-store'
import type { KeptStore, KeyStore } from '@millrace/topics/partitions'
import type { World } from './world.ts'

/** The methods of a log that read from the disk. */
const LOG_READS: ReadonlySet<string | symbol> = new Set(['read', 'indexOfOffset', 'frameOfOffset'])

export class SimDisk {
  /** Until then no table of keys can be written. */
  fullUntilMs = 0
  /** Until then the disk takes no kept files. */
  withoutReserveUntilMs = 0
  readonly #world: World
  readonly #delayMs: number
  readonly #isUp: () => boolean

  /** @param delayMs before and after a read, at most; writes take ten times as long. 0: no call waits */
  constructor(world: World, delayMs: number, isUp: () => boolean) {
    this.#world = world
    this.#delayMs = delayMs
    this.#isUp = isUp
  }

  log(log: GroupLog): GroupLog {
    if (this.#delayMs === 0) return log
    const get = (_: GroupLog, name: string | symbol): unknown => {
      const member: unknown = Reflect.get(log, name)
      if (typeof member !== 'function') return member
      if (!LOG_READS.has(name)) return member.bind(log)
      return (...args: unknown[]) => this.#slowly(this.#delayMs, () => member.apply(log, args))
    }
    return new Proxy(log, { get })
  }

  keys(store: KeyStore): KeyStore {
    const readMs = this.#delayMs
    return {
      seed: store.seed,
      list: group => this.#slowly(readMs, () => store.list(group)),
      read: (...args) => this.#slowly(readMs, () => store.read(...args)),
      write: (...args) =>
        this.#slowly(10 * readMs, async () => {
          if (this.#world.nowMs < this.fullUntilMs) throw Object.assign(new Error('no space left'), { code: 'ENOSPC' })
          this.#world.count('tables of keys')
          return store.write(...args)
        }),
      remove: (...args) => this.#slowly(readMs, () => store.remove(...args)),
      drop: group => this.#slowly(readMs, () => store.drop(group)),
      close: () => store.close(),
    }
  }

  kept(store: KeptStore): KeptStore {
    const readMs = this.#delayMs
    return {
      manifest: group => store.manifest(group),
      read: (...args) => this.#slowly(readMs, () => store.read(...args)),
      write: (...args) => this.#slowly(10 * readMs, () => store.write(...args)),
      install: (...args) => this.#slowly(10 * readMs, () => store.install(...args)),
      drop: group => this.#slowly(readMs, () => store.drop(group)),
    }
  }

  async #slowly<T>(delayMs: number, call: () => Promise<T>): Promise<T> {
    await this.#pause(delayMs)
    try {
      return await call()
    } finally {
      await this.#pause(delayMs)
    }
  }

  /** Never resolves after a crash. Takes no time once faults are over. */
  #pause(delayMs: number): Promise<void> {
    const { random, hasFaults } = this.#world
    return new Promise(resolve => {
      const goOn = (): void => {
        if (this.#isUp()) resolve()
      }
      if (delayMs === 0 || !hasFaults || random.chance(0.5)) goOn()
      else this.#world.after(random.between(1, delayMs), goOn)
    })
  }
}
