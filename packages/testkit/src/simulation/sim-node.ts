/**
 * One node: a process that handles its inbox in turns, and a disk that outlives the process. One log store holds the
 * logs of all replicas of the node. Other nodes keep running while the process is paused; when it ends, its inbox is
 * lost.
 */
import { LogError, type LogStore, openSegmentedLogStore } from '@millrace/log-store'
import { traceKind } from './base/trace-log.ts'
import { Violation } from './invariants/violation.ts'
import { recordOf } from './log-image.ts'
import { type Ending, NodeDisk } from './node-disk.ts'
import type { Replica } from './replica.ts'
import { SimProcess } from './sim-process.ts'
import { type NodeHost, note, type World } from './world.ts'

const STARTED = traceKind('node started', 'node')
const OPENED = traceKind('node opened its log', 'node groups')
const CRASHED = traceKind('node crashed', 'node ending')
const PAUSED = traceKind('node paused', 'node untilUs')
const ENDINGS: readonly Ending[] = ['killed', 'powerLost', 'powerLostTearing']

const DIR = 'log'
const CREATE_RETRY_US = 100_000
/** With these limits the background check reads the small logs of a simulation every second or two. */
const BACKGROUND_CHECK = { checkBytesPerSecondMax: 1_000_000, checkRoundMsMin: 1_000 }
const LEAP_EVERY_S = 16
const LEAP_MS = 3_600_000

export class SimNode {
  readonly id: number
  /** Replicas on this node's disk, by group. */
  readonly replicas: Map<number, Replica> = new Map()
  /** Speed of the node's clock, relative to simulated time. */
  readonly clockRate: number
  disk: NodeDisk
  isUp = false
  /** Number of starts. */
  incarnation = 0
  readonly #world: World
  #process: SimProcess
  #store: LogStore | undefined
  #host: NodeHost | undefined
  /** The newest run of {@link reconcile}. Runs follow each other. */
  #reconciling: Promise<void> = Promise.resolve()
  #inbox: (() => void)[] = []
  #turnDue = false
  #pausedUntilUs = 0
  #isRetired = false
  #isStopping = false

  constructor(world: World, id: number, clockRate: number) {
    this.#world = world
    this.id = id
    this.clockRate = clockRate
    this.disk = new NodeDisk(world)
    this.#process = new SimProcess(world, clockRate)
  }

  /** The monotonic clock of the node, in milliseconds. */
  get nowMs(): number {
    return this.#process.nowMs
  }

  /** The timestamp for new entries, in milliseconds. */
  get stampMs(): number {
    const wallMs = this.#process.clock.wallMs()
    const leaps = this.#world.plan.clocksLeap && Math.floor(wallMs / 1_000 + 5 * this.id) % LEAP_EVERY_S === 0
    return leaps ? wallMs + LEAP_MS : wallMs
  }

  get isPaused(): boolean {
    return this.#pausedUntilUs > this.#world.queue.nowUs
  }

  get host(): NodeHost | undefined {
    return this.#host
  }

  /** Whether the node runs and is not stopping. */
  get isServing(): boolean {
    return this.isUp && !this.#isStopping
  }

  start(): void {
    if (this.isUp || this.#isRetired) return
    this.isUp = true
    this.incarnation++
    this.#process = new SimProcess(this.#world, this.clockRate)
    this.#reconciling = Promise.resolve()
    note(this.#world, STARTED, this.id)
    const process = this.#process
    this.#start(process).catch((error: unknown) => this.#reportError(process, error))
    this.#scheduleTick(process)
  }

  /** Stops the node permanently. */
  retire(): void {
    this.crash('killed')
    this.#isRetired = true
  }

  /** Ends the process at once. */
  crash(ending: Ending): void {
    if (!this.isUp) return
    note(this.#world, CRASHED, this.id, ENDINGS.indexOf(ending))
    this.#process.end()
    this.#host?.ended()
    this.#host = undefined
    this.isUp = false
    this.#isStopping = false
    this.#store = undefined
    this.#inbox = []
    this.#turnDue = false
    this.#pausedUntilUs = 0
    this.disk.detach(ending)
    for (const replica of this.replicas.values()) replica.crash()
  }

  /**
   * Stops the process cleanly, which takes time.
   *
   * @param then called when the process has ended, unless it crashes first
   */
  stop(then: () => void): void {
    const store = this.#store
    if (store === undefined || this.#isStopping) return
    this.#isStopping = true
    const process = this.#process
    const close = async (): Promise<void> => {
      await this.#reconciling
      await this.#host?.shutdown()
      for (const replica of this.replicas.values()) replica.crash()
      await store.close()
      process.after(0, () => {
        this.crash('killed')
        then()
      })
    }
    close().catch((error: unknown) => this.#reportError(process, error))
  }

  /** Replaces the disk by an empty one. A running process crashes. */
  replaceDisk(): void {
    this.crash('powerLost')
    this.disk = new NodeDisk(this.#world)
  }

  /** Makes the log store match the replicas of this node, and starts those that do not run. */
  reconcile(): void {
    const store = this.#store
    if (store === undefined || !this.isServing) return
    const process = this.#process
    this.#reconciling = this.#reconciling.then(() => this.#reconcile(process, store))
    this.#reconciling.catch((error: unknown) => this.#reportError(process, error))
  }

  /** Pauses the process, as SIGSTOP does. */
  pause(untilUs: number): void {
    note(this.#world, PAUSED, this.id, untilUs)
    this.#pausedUntilUs = Math.max(this.#pausedUntilUs, untilUs)
    const process = this.#process
    process.pause()
    this.#world.queue.at(untilUs, () => {
      if (!this.isPaused) process.resume()
    })
  }

  resume(): void {
    this.#pausedUntilUs = 0
    this.#process.resume()
  }

  /** Runs something in the next turn. */
  post(run: () => void): void {
    if (!this.isUp) return
    this.#inbox.push(run)
    if (this.#turnDue) return
    this.#turnDue = true
    const { plan, random } = this.#world
    this.#process.after(random.host.int(plan.turnUs + 1), () => this.#turn())
  }

  #turn(): void {
    this.#turnDue = false
    const inbox = this.#inbox
    this.#inbox = []
    for (const run of inbox) run()
    for (const replica of this.replicas.values()) replica.carryOut()
  }

  #scheduleTick(process: SimProcess): void {
    const { queue, plan } = this.#world
    // A paused process misses its ticks; they are not repeated later.
    queue.after(Math.round(plan.tickUs / this.clockRate), () => {
      if (!process.isAlive) return
      if (!this.isPaused) this.post(() => this.#tick())
      this.#scheduleTick(process)
    })
  }

  #tick(): void {
    for (const replica of this.replicas.values()) if (replica.isRunning) replica.tick()
  }

  async #start(process: SimProcess): Promise<void> {
    if (this.disk.isOlder) await this.#acceptOlderFolder(process)
    const store = await this.#openStore(process)
    store.peerRecovery?.caughtUp()
    this.#host = await this.#world.hosting?.start(this, process, store)
    if (!process.isAlive) return
    this.#store = store
    this.disk.hasFlip = false
    note(this.#world, OPENED, this.id, store.groups().length)
    this.reconcile()
  }

  /** Does what the peers' accusation and `millrace cluster accept --older-folder` do to a log store. */
  async #acceptOlderFolder(process: SimProcess): Promise<void> {
    const store = await this.#openStore(process)
    await store.peerRecovery?.markUnfit([...this.replicas.keys()], 'olderFolder')
    await store.peerRecovery?.acceptOlderFolder()
    await store.close()
    if (process.isAlive) this.disk.isOlder = false
  }

  #openStore(process: SimProcess): Promise<LogStore> {
    const { plan, random } = this.#world
    return openSegmentedLogStore({
      dir: DIR,
      disk: this.disk.attach(process),
      clock: process.clock,
      random: bytes => {
        for (let i = 0; i < bytes.length; i++) bytes[i] = random.disk.int(256)
      },
      ...plan.store,
      allowsPeerRecovery: plan.faults.has('damagedLastWrite'),
      // Only the real host repairs damage while it runs.
      ...(this.#world.hosting !== undefined && BACKGROUND_CHECK),
      onFatal: () => this.#failStop(process),
      onProblem: problem => {
        if (problem instanceof LogError && problem.code === 'DAMAGED') process.after(0, () => this.reconcile())
      },
    })
  }

  async #reconcile(process: SimProcess, store: LogStore): Promise<void> {
    for (const { group, reason } of store.refused()) {
      this.replicas.get(group)?.markLost(reason)
      await store.drop(group)
    }
    for (const log of store.groups()) {
      if (this.replicas.get(log.group)?.id === log.recovered.replicaId) continue
      await store.drop(log.group)
    }
    for (const replica of [...this.replicas.values()]) {
      if (replica.isRunning || !process.isAlive || !this.isServing) continue
      const { disk, group } = replica
      if (!disk.isCreated && !(await this.#createLog(process, store, replica))) continue
      const log = store.groups().find(candidate => candidate.group === group.id)
      if (log === undefined)
        throw new Violation('what was acknowledged survives', `${replica.name}: its log is missing`)
      // Start the replica in an event of its own.
      if (await replica.loadLog(log)) process.after(0, () => replica.start(log))
    }
  }

  /** @returns false if the disk failed or was full; the log is then created later */
  async #createLog(process: SimProcess, store: LogStore, { id, group, disk }: Replica): Promise<boolean> {
    if (store.groups().some(log => log.group === group.id)) return true
    try {
      const ballot = disk.vote === 0 ? undefined : { term: disk.term, vote: disk.vote }
      await store.create(group.id, { replicaId: id, base: recordOf(disk.durable.base), ...(ballot && { ballot }) })
      return true
    } catch (error) {
      const code = error instanceof Error && 'code' in error ? error.code : undefined
      if (code !== 'ENOSPC' && code !== 'EIO') throw error
      process.after(CREATE_RETRY_US, () => this.reconcile())
      return false
    }
  }

  /** Storage has failed. The process no longer knows what is durable, so it ends. */
  #failStop(process: SimProcess): void {
    process.after(0, () => {
      this.crash('killed')
      this.#world.queue.after(this.#world.random.host.int(1_000_000), () => this.start())
    })
  }

  #reportError(process: SimProcess, error: unknown): void {
    if (!process.isAlive) return
    // The store has also called `onFatal`, which ends the process.
    if (error instanceof LogError && error.code === 'IO' && !(error.cause instanceof Violation)) return
    this.#world.fail(error)
  }
}
