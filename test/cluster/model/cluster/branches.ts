/** Counts the named branches of the product that a run reaches, and forces or disturbs those that its plan names. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { RareBranches } from '@millrace/record'
import { RandomStream } from '../../../../packages/testkit/src/world/index.ts'
import { currentProcess, type WorldProcess } from '../../../../packages/testkit/src/world/world-process.ts'
import type { Call } from '../base/calls.ts'
import type { FaultOf, Plan } from '../base/plan.ts'
import { logUniform } from '../plan/draws.ts'

const PAUSE_MS = { min: 30, max: 600 }

interface Trap {
  readonly fault: FaultOf<'branch'>
  skips: number
  /** @returns false if the process cannot be disturbed now */
  spring(process: WorldProcess): boolean
}

export class Branches implements RareBranches {
  /** How often each branch was reached. A forced one counts when it is taken. */
  readonly counts = new Map<string, number>()
  readonly #forced: readonly string[]
  readonly #traps = new Set<Trap>()
  readonly #random: RandomStream
  /** How often a process has waited at each pause. */
  readonly #waits = new Map<string, number>()
  readonly #awaited = new Map<string, PromiseWithResolvers<true>>()
  readonly #calm = Promise.withResolvers<false>()
  #isCalm = false

  constructor({ forced, seed }: Plan) {
    this.#forced = forced
    this.#random = new RandomStream(seed, 'pauses')
  }

  /** @param spring kills the process or breaks its links, if the fault asks for that */
  arm(fault: FaultOf<'branch'>, spring: Trap['spring']): void {
    this.#traps.add({ fault, skips: fault.skips, spring })
  }

  disarm(): void {
    this.#traps.clear()
    this.#isCalm = true
    this.#calm.resolve(false)
  }

  reached(name: string): void {
    const fault = this.#pass(name)
    if (fault?.action === 'delay') currentProcess()!.compute(fault.forMs * 1_000)
  }

  pause(name: string): Promise<void> | undefined {
    const fault = this.#pass(name)
    if (fault !== undefined && ['delay', 'kill', 'interrupt'].includes(fault.action)) return sleep(fault.forMs)
    const isSlow = !this.#isCalm && this.#forced.includes(name) && this.#random.chance(0.5)
    if (!isSlow) return undefined
    this.noteWait(name)
    return sleep(logUniform(this.#random, PAUSE_MS.min, PAUSE_MS.max))
  }

  /** Starts the calls that race with this wait. */
  noteWait(name: string): void {
    const time = this.#waits.get(name) ?? 0
    this.#waits.set(name, time + 1)
    this.#waitOf(name, time).resolve(true)
  }

  /** Resolves with true when a process waits at the pause, after `time` earlier waits, and with false if the faults end first. */
  waited({ pause, time }: NonNullable<Call['during']>): Promise<boolean> {
    return Promise.race([this.#waitOf(pause, time).promise, this.#calm.promise])
  }

  sometimes(name: string): boolean {
    if (this.#forced.includes(name)) this.#count(name)
    return this.#forced.includes(name)
  }

  #pass(name: string): FaultOf<'branch'> | undefined {
    this.#count(name)
    const process = currentProcess()
    for (const trap of this.#traps) {
      if (trap.fault.name !== name || trap.skips-- > 0 || process === undefined || !trap.spring(process)) continue
      this.#traps.delete(trap)
      return trap.fault
    }
    return undefined
  }

  #waitOf(pause: string, time: number): PromiseWithResolvers<true> {
    const key = `${pause} ${time}`
    if (!this.#awaited.has(key)) this.#awaited.set(key, Promise.withResolvers())
    return this.#awaited.get(key)!
  }

  #count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1)
  }
}
