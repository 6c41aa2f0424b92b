/** Calls of clients and nodes. Answers get lost while there are faults, and some kinds of requests come late or twice. */
import { MillraceError } from '@millrace/record'
import { Violation } from '../../simulation/invariants/violation.ts'
import type { SimReplica } from './sim-replica.ts'
import type { World } from './world.ts'

const CALL_TIMEOUT_MS = 700
/** A late request arrives within this time, mostly after its sender has tried again. */
const LATE_MS = 1_500
/** No call here deserves one of them. */
const UNEXPECTED = new Set(['INTERNAL', 'INVALID_ARGUMENT', 'CORRUPT_BATCH', 'UNSUPPORTED', 'PARTITION_HALTED'])

/** Where a request arrives; undefined: nowhere. */
type Target = () => SimReplica | undefined

export class SimNetwork {
  /** When the last of the late requests arrives. */
  lastArrivalMs = 0
  /** Excuses a final refusal, such as that of a job of a cancelled flow. */
  isDeserved: (error: MillraceError) => boolean = () => false
  readonly #world: World
  readonly #lostAnswersShare: number

  constructor(world: World, lostAnswersShare: number) {
    this.#world = world
    this.#lostAnswersShare = lostAnswersShare
  }

  /** @throws MillraceError what `run` throws, or APPEND_TIMEOUT */
  call<T>(target: Target, run: (replica: SimReplica) => Promise<T>, lateMs = 0): Promise<T> {
    const world = this.#world
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    let isAnswered = false
    world.after(CALL_TIMEOUT_MS, () => isAnswered || reject(new MillraceError('APPEND_TIMEOUT', 'no answer')))
    const delayMs = lateMs + world.random.between(1, 15)
    if (lateMs > 0) this.lastArrivalMs = Math.max(this.lastArrivalMs, world.nowMs + delayMs)
    world.after(delayMs, () => {
      const replica = target()
      if (replica === undefined) return
      const answer = (tell: () => void): void => {
        if (!replica.process.isUp || (world.hasFaults && world.random.chance(this.#lostAnswersShare))) return
        isAnswered = true
        world.after(world.random.between(1, 15), tell)
      }
      run(replica).then(
        value => answer(() => resolve(value)),
        (error: unknown) => {
          if (!(error instanceof MillraceError)) world.fail(error)
          else if (UNEXPECTED.has(error.code) && !this.isDeserved(error))
            world.fail(new Violation('a valid call is not refused for good', `${error.code}: ${error.message}`))
          else answer(() => reject(error))
        },
      )
    })
    return promise
  }

  /** The same for a request that may arrive after its sender has given up. */
  callLate<T>(target: Target, run: (replica: SimReplica) => Promise<T>): Promise<T> {
    const { random, hasFaults } = this.#world
    const isLate = hasFaults && random.chance(0.06)
    if (isLate) this.#world.count('late requests')
    return this.call(target, run, isLate ? random.int(LATE_MS) : 0)
  }

  /** The same for one that may also arrive twice. */
  callUnreliably<T>(target: Target, run: (replica: SimReplica) => Promise<T>): Promise<T> {
    const { random, hasFaults } = this.#world
    if (hasFaults && random.chance(0.1)) {
      this.#world.count('repeated requests')
      this.call(target, run, random.int(random.pick([10, 300, LATE_MS]))).catch(ignoreRefusal)
    }
    return this.callLate(target, run)
  }
}

/** For callers that try again later, or not at all. Other errors are thrown. */
export function ignoreRefusal(error: unknown): undefined {
  if (error instanceof MillraceError) return undefined
  throw error
}
