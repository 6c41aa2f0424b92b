/** A program on a host of its own, which makes calls by one way and records their answers. */
import { inspect } from 'node:util'
import { MillraceError } from '@millrace/client'
import type { WorldProcess } from '../../../../packages/testkit/src/world/world-process.ts'
import type { TestCluster } from '../../../end-to-end/base/testkit.ts'
import type { Call, Request, Way } from '../base/calls.ts'
import type { Attempt } from '../base/history.ts'
import { type CallerPlan, callerHost } from '../base/plan.ts'
import { answerText, requestText } from '../base/texts.ts'
import { answeringNode } from './answering-node.ts'
import { backup, purge } from './commands.ts'
import { type Driver, type NewDriver, NoAnswer, type RunningCall, type Scene } from './driver.ts'
import { httpDriver } from './http-driver.ts'
import { kafkaDriver } from './kafka-driver.ts'
import { aimed, requestOf } from './offsets.ts'
import { sdkDriver } from './sdk-driver.ts'
import { work } from './worker.ts'

const DRIVERS: Readonly<Record<Way, NewDriver>> = { sdk: sdkDriver, http: httpDriver, kafka: kafkaDriver }

/** These calls have no time limit of their caller. The SDK applies its own to appends. */
function isUnlimited({ op }: Request, way: Way): boolean {
  const isLimitedBySdk = way === 'sdk' && (op === 'append' || op === 'appendAll' || op === 'schedule')
  return isLimitedBySdk || op === 'work' || op === 'backup' || op === 'closeClient'
}

/** Turns to the next node if this one is down, as a load balancer does. */
function runningNode({ nodes }: TestCluster, node: number): number {
  return [...nodes.slice(node - 1), ...nodes].find(({ running }) => running)?.node ?? node
}

export class Caller {
  readonly #scene: Scene
  readonly #number: number
  readonly #plan: CallerPlan
  readonly #process: WorldProcess
  #driver: Driver | undefined

  constructor(scene: Scene, number: number, plan: CallerPlan) {
    const { world } = scene.recorder
    this.#scene = scene
    this.#number = number
    this.#plan = plan
    this.#process = world.spawn(world.host(callerHost(number)), process.env)
  }

  /** Resolves when the call has ended, whatever its outcome. @param ended aborts it, or stops its worker */
  perform(call: Omit<Call, 'caller' | 'atMs'>, ended?: AbortSignal): Promise<Attempt> {
    return new Promise(resolve => this.#process.after(0, 'call', () => resolve(this.#attempt(call, ended))))
  }

  async #attempt(
    { id, node, operation, abortMs, isAimed }: Omit<Call, 'caller' | 'atMs'>,
    ended?: AbortSignal,
  ): Promise<Attempt> {
    const { recorder, cluster, openCalls } = this.#scene
    const { way, limitMs } = this.#plan
    const drawn = requestOf(operation, recorder)
    const request = isAimed ? aimed(drawn, recorder) : drawn
    const attempt: Attempt = {
      id,
      caller: this.#number,
      way,
      request,
      beganMs: recorder.nowMs,
      endedMs: Number.POSITIVE_INFINITY,
      outcome: 'unknown',
      answer: {},
    }
    recorder.begin(attempt)
    recorder.world.log(`call ${id} by ${way}: ${requestText(request)}`)
    const abort = new AbortController()
    const limits = [
      abortMs,
      request.op === 'read' ? request.liveMs : undefined,
      isUnlimited(request, way) ? undefined : limitMs,
    ]
    const timers = limits.flatMap(ms => (ms === undefined ? [] : setTimeout(() => abort.abort(), ms)))
    ended?.addEventListener('abort', () => abort.abort())
    const giveUp = (): void => this.#process.after(0, 'abort', () => abort.abort())
    if (request.op !== 'work') openCalls.add(giveUp)
    try {
      await this.#drive(request, { id, node: runningNode(cluster, node), signal: abort.signal, answer: attempt.answer })
      attempt.outcome = 'ok'
    } catch (error) {
      this.#noteFailure(attempt, error)
    }
    openCalls.delete(giveUp)
    for (const timer of timers) clearTimeout(timer)
    attempt.endedMs = recorder.nowMs
    attempt.node = abort.signal.aborted ? undefined : answeringNode(this.#process, cluster)
    recorder.world.log(`call ${id}: ${answerText(attempt, recorder.history)}`)
    return attempt
  }

  #drive(request: Request, call: RunningCall): Promise<unknown> {
    if (request.op === 'work') return work(this.#scene, this.#plan, request, call)
    if (request.op === 'backup') return backup(this.#scene, call)
    if (request.op === 'purge') return purge(this.#scene, request, call)
    this.#driver ??= DRIVERS[this.#plan.way](this.#scene, this.#plan)
    return this.#driver[request.op]!(request as never, call)
  }

  #noteFailure(attempt: Attempt, error: unknown): void {
    if (!(error instanceof MillraceError || error instanceof NoAnswer) || error.code === 'INTERNAL')
      return void this.#scene.recorder.world.fail(`call ${attempt.id} has thrown ${inspect(error)}`)
    const outcomes = attempt.answer.results?.map(({ outcome }) => outcome) ?? [
      error instanceof MillraceError && error.outcome,
    ]
    attempt.error = { code: error.code, message: error.message }
    if (outcomes.every(outcome => outcome === 'not_stored')) attempt.outcome = 'not_stored'
  }
}
