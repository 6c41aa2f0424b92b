/** A control group of Linux that limits memory, as that of a container does. Needs root. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const V1_ROOT = '/sys/fs/cgroup/memory'
const V2_ROOT = '/sys/fs/cgroup'

/** This machine cannot limit memory, which is no failure of a node. */
export class NoMemoryLimit extends Error {}

export class MemoryLimit implements Disposable {
  readonly #isV1 = existsSync(V1_ROOT)
  /** The control group of this process. */
  readonly #home: string
  readonly #group: string

  /** @throws NoMemoryLimit */
  constructor(name: string, bytes: number) {
    using undo = new DisposableStack()
    try {
      const membership = this.#isV1 ? /:memory:(.*)/ : /^0::(.*)/m
      const path = membership.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? ''
      this.#home = join(this.#isV1 ? V1_ROOT : V2_ROOT, path)
      // In version 2, a group that has processes cannot have limited groups below it.
      this.#group = join(this.#isV1 ? this.#home : V2_ROOT, `millrace-bench-${process.pid}-${name}`)
      mkdirSync(this.#group)
      undo.defer(() => rmdirSync(this.#group))
      this.#write(this.#isV1 ? 'memory.limit_in_bytes' : 'memory.max', bytes)
      const swap = this.#isV1 ? 'memory.swappiness' : 'memory.swap.max'
      if (existsSync(join(this.#group, swap))) this.#write(swap, 0)
    } catch (cause) {
      throw new NoMemoryLimit(`a control group cannot limit memory: ${(cause as Error).message}`, { cause })
    }
    undo.move()
  }

  /**
   * Puts the processes that `start` spawns under the limit. They inherit the group from this process, because a node
   * sizes its heap and its budgets by the limit that it finds at its start.
   */
  async spawn(start: () => Promise<void>): Promise<void> {
    this.#write('cgroup.procs', process.pid)
    try {
      await start()
    } finally {
      writeFileSync(join(this.#home, 'cgroup.procs'), String(process.pid))
    }
  }

  /** Whether the kernel has killed a process for exceeding the limit. */
  hasKilled(): boolean {
    const events = readFileSync(join(this.#group, this.#isV1 ? 'memory.oom_control' : 'memory.events'), 'utf8')
    return /^oom_kill [1-9]/m.test(events)
  }

  /** The group's processes must have ended. */
  [Symbol.dispose](): void {
    rmdirSync(this.#group)
  }

  #write(file: string, value: number): void {
    writeFileSync(join(this.#group, file), String(value), { flag: 'r+' })
  }
}
