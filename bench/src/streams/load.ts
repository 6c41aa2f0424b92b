/**
 * The load, which is the same for every system: sessions with a reader each, whose chunks are appended when they are due.
 * A session has one append under way, so that its order is defined; a chunk that has to wait for that counts as late.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Faults } from '@millrace/cli/bench'
import { openLoop } from '../peers/open-loop.ts'
import { Arrivals } from './arrivals.ts'
import { callEach, unlessAborted } from './calls.ts'
import { type ChunkPlan, chunkOf } from './chunk-plan.ts'
import { SessionReader } from './session-reader.ts'
import type { Session, System } from './systems/system.ts'

const SETUP_IN_FLIGHT = 16
/** A system that needs so much longer than the plan has failed. */
const OVERTIME_MS = 120_000
/** Chunks that are acknowledged and have not arrived after this time do not keep the measurement open. */
const STRAGGLERS_MS = 10_000

export interface Delivered {
  readonly latenciesMs: number[]
  /** The part of each latency that passed before the load generator turned to the chunk. */
  readonly generatorDelaysMs: number[]
  readonly faults: Faults
}

/** Called before the first chunk is due, and when the last one has arrived. Creating and closing sessions lie outside. */
export interface Window {
  begin(): Promise<void>
  end(): Promise<void>
}

/** @param prefix of the names of the sessions, which must be new to the system */
export async function runLoad(
  system: System,
  prefix: string,
  plan: ChunkPlan,
  interrupted: AbortSignal,
  window?: Window,
): Promise<Delivered> {
  using stack = new DisposableStack()
  const failure = new AbortController()
  const fail = (error: unknown): void => failure.abort(error)
  const signal = AbortSignal.any([interrupted, failure.signal])
  const limitMs = (1_000 * plan.chunks) / plan.chunksPerSecond + OVERTIME_MS
  stack.use(setTimeout(() => fail(new Error(`the sessions had not ended after ${limitMs / 1_000} s`)), limitMs))

  const arrivals = new Arrivals(plan)
  const allArrived = Promise.withResolvers<void>()
  const sessions: Session[] = []
  const closed: Promise<void>[] = []
  const open = async (number: number): Promise<void> => {
    const session = await system.createSession(`${prefix}-${number}`, number)
    sessions[number] = session
    signal.throwIfAborted()
    const { promise, resolve } = Promise.withResolvers<void>()
    closed.push(promise)
    const reader = new SessionReader(session.readUrl, {
      onChunk: chunk => {
        arrivals.arrived(number, chunk, performance.now())
        if (arrivals.missing === 0) allArrived.resolve()
      },
      onClosed: resolve,
      onError: fail,
    })
    await stack.use(reader).opened
  }
  await unlessAborted(callEach(plan.sessions, SETUP_IN_FLIGHT, open), signal)

  await window?.begin()
  const generatorDelaysMs: number[] = []
  const appended = sessions.map((): Promise<unknown> => Promise.resolve())
  const clock = { now: () => performance.now(), sleep: (ms: number) => sleep(ms) }
  await openLoop({ ratePerSecond: plan.chunksPerSecond, records: plan.chunks }, clock, (number, dueMs) => {
    signal.throwIfAborted()
    generatorDelaysMs.push(performance.now() - dueMs)
    arrivals.sent(number, dueMs)
    const session = plan.sessionOf(number)
    appended[session] = appended[session]!.then(() => sessions[session]!.append(chunkOf(number))).catch(fail)
  })
  await unlessAborted(Promise.all(appended), signal)
  await unlessAborted(Promise.race([allArrived.promise, sleep(STRAGGLERS_MS, undefined, { ref: false })]), signal)
  await window?.end()

  // Only a reader that has seen the end can tell that nothing is missing and nothing comes twice.
  const closing = callEach(plan.sessions, SETUP_IN_FLIGHT, number => sessions[number]!.close())
  await unlessAborted(Promise.all([closing, ...closed]), signal)
  return { latenciesMs: arrivals.latenciesMs, generatorDelaysMs, faults: arrivals.faults }
}
