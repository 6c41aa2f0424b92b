/** Starts the faults of a plan at their times, and keeps apart those that must not overlap. */
import { setTimeout as sleep } from 'node:timers/promises'
import { currentProcess, type WorldProcess } from '../../../../packages/testkit/src/world/world-process.ts'
import { callerHost, type Fault, type FaultOf, nodeHost, type Side, WORKERS_HOST } from '../base/plan.ts'
import { faultText } from '../base/texts.ts'
import type { Branches } from './branches.ts'
import { FAULT_ACTIONS, type FaultScene } from './fault-actions.ts'
import { nodeOf } from './observer.ts'

/** A fault that has taken place. */
export interface Struck {
  readonly fault: Fault
  readonly beganMs: number
  /** The host of the process that has reached the fault's branch. */
  readonly host?: string
}

/** A node that is killed at a branch sends nothing more in that event. */
const DYING_MS = 20

export class FaultRunner {
  readonly struck: Struck[] = []
  readonly #scene: FaultScene
  readonly #branches: Branches
  readonly #own = currentProcess()!
  readonly #begun: Promise<unknown>[] = []
  /** The nodes that a fault has stopped, or is going to. */
  readonly #taken = new Set<number>()
  /** The fault that overlaps no other. A plan has at most one. */
  #alone: Promise<void> | undefined
  #isExclusive = false

  constructor(scene: FaultScene, branches: Branches) {
    this.#scene = scene
    this.#branches = branches
  }

  /** Resolves when all faults with a time have begun. */
  async start(faults: readonly Fault[]): Promise<void> {
    for (const fault of faults)
      if (fault.during !== undefined)
        void this.#branches.waited(fault.during).then(isDue => isDue && this.#begin(fault))
    const timed = faults.filter(({ during }) => during === undefined)
    await Promise.all(timed.map(fault => sleep(fault.atMs).then(() => this.#begin(fault))))
  }

  /** Resolves when all faults are over, except for a broken link. */
  async end(): Promise<void> {
    this.#branches.disarm()
    await Promise.all([this.#alone, ...this.#begun])
  }

  #begin(fault: Fault): void {
    if (fault.kind === 'branch') this.#branches.arm(fault, process => this.#spring(fault, process))
    else if (needsCalm(fault)) this.#alone = this.#runAlone(fault)
    else if (this.#mayRun(fault)) {
      this.#note({ fault })
      this.#run(fault)
    }
  }

  #mayRun(fault: FaultOf): boolean {
    return !this.#isExclusive && !stoppedBy(fault).some(node => this.#taken.has(node))
  }

  #run(fault: Exclude<FaultOf, { kind: 'branch' }>): void {
    const nodes = stoppedBy(fault)
    for (const node of nodes) this.#taken.add(node)
    const done = Promise.withResolvers<void>()
    this.#own.after(0, 'fault', () => done.resolve(FAULT_ACTIONS[fault.kind](fault as never, this.#scene)))
    this.#begun.push(done.promise.then(() => nodes.map(node => this.#taken.delete(node))))
  }

  async #runAlone(fault: Fault & FaultOf<'restore' | 'olderFolder'>): Promise<void> {
    if (fault.kind === 'restore') await this.#scene.firstBackup
    this.#isExclusive = true
    await Promise.all(this.#begun)
    this.#note({ fault })
    await FAULT_ACTIONS[fault.kind](fault as never, this.#scene)
    this.#isExclusive = false
  }

  #spring(fault: Fault & FaultOf<'branch'>, process: WorldProcess): boolean {
    const { forMs } = fault
    const action = fault.action === 'interrupt' ? 'kill' : fault.action
    const { cluster, recorder } = this.#scene
    const node = nodeOf(process.host)
    const kill = { kind: 'kill', nodes: [node ?? 0], forMs } as const
    if (this.#isExclusive || (action === 'kill' && (node === undefined || !this.#mayRun(kill)))) return false
    this.#note({ fault, host: process.host.name })
    const others =
      action === 'delay'
        ? []
        : this.#hostsOn(action === 'kill' ? 'all' : action).filter(host => host !== process.host.name)
    // The links break within this event, before it sends anything.
    for (const other of others)
      recorder.world.links.lose(process.host, recorder.world.host(other), action === 'kill' ? DYING_MS : forMs)
    if (action === 'kill') {
      cluster.nodes[node! - 1]!.kill('SIGKILL')
      this.#run(kill)
      if (fault.action === 'interrupt') for (const giveUp of this.#scene.openCalls) giveUp()
    } else this.#begun.push(new Promise(resolve => this.#own.after(forMs * 1_000, 'fault', () => resolve(undefined))))
    return true
  }

  #hostsOn(side: Side): string[] {
    const { cluster, plan } = this.#scene
    const peers = cluster.nodes.map(({ node }) => nodeHost(node))
    const callers = [...[...plan.callers.keys()].map(callerHost), WORKERS_HOST]
    return { peers, callers, all: [...peers, ...callers] }[side]
  }

  #note(struck: Omit<Struck, 'beganMs'>): void {
    const { recorder } = this.#scene
    this.struck.push({ ...struck, beganMs: recorder.nowMs })
    recorder.world.log(`fault ${struck.fault.id}: ${faultText(struck.fault)}`)
  }
}

/** A folder from before the growth is noticed only if the other nodes run and reach it. */
function needsCalm(fault: FaultOf): fault is FaultOf<'restore' | 'olderFolder'> {
  return fault.kind === 'restore' || (fault.kind === 'olderFolder' && fault.isBeforeGrowth)
}

/** The switch has no default, so that the compiler asks about each new kind. */
function stoppedBy(fault: FaultOf): readonly number[] {
  switch (fault.kind) {
    case 'kill':
    case 'stop':
    case 'suspend':
    case 'powerCut':
      return fault.nodes
    case 'olderFolder':
    case 'damagedLastWrite':
    case 'lostFolder':
      return [fault.node]
    case 'link':
    case 'lossy':
    case 'brokenLink':
    case 'slowDisk':
    case 'slowProcessor':
    case 'fullDisk':
    case 'skew':
    case 'drain':
    case 'restore':
    case 'branch':
      return []
  }
}
