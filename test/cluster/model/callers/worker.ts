/** Runs a worker in a process of its own, and records each run of its handler. Handlers take time, and ignore their signal. */
import { setTimeout as sleep } from 'node:timers/promises'
import { MillraceError } from '@millrace/client'
import { RandomStream } from '../../../../packages/testkit/src/world/index.ts'
import { type Ending, type Request, SLOW_HANDLER } from '../base/calls.ts'
import type { Handling, SeenRecord } from '../base/history.ts'
import { type CallerPlan, WORKERS_HOST } from '../base/plan.ts'
import { NoAnswer, type RunningCall, type Scene } from './driver.ts'
import { httpSender, type RecordLine, seenByHttp } from './http-driver.ts'
import { connectAs, seenBySdk, topicOf } from './sdk-driver.ts'

const LEASE_MS = 3_000
const BACKOFF = { backoffMinMs: 50, backoffMaxMs: 1_000 }
const SLOW = 0.15
/** Few handlers pause their key, or a run would soon have no jobs. */
const PAUSING = 0.05
/** Calls race with a key's handler while it has at least this long to run. */
const RACED_MS = 700
const RELEASE_MS = 100
const POLL_MS = 1_000
const RETRY_MS = 200

/** The state of one worker. */
interface Shift {
  readonly scene: Scene
  readonly request: Request<'work'>
  readonly id: number
  readonly handlings: Handling[]
  /** Fires when the worker has to end in order. */
  readonly over: AbortSignal
  /** Makes the worker exit now. */
  readonly end: () => void
}

export async function work(
  scene: Scene,
  caller: CallerPlan,
  request: Request<'work'>,
  call: RunningCall,
): Promise<void> {
  const { recorder, workersKilled } = scene
  const { world } = recorder
  const worker = world.spawn(world.host(WORKERS_HOST), process.env)
  const over = new AbortController()
  const ended = Promise.withResolvers<unknown>()
  const shift: Shift = { scene, request, id: call.id, handlings: [], over: over.signal, end: () => end() }
  const kill = (): void => {
    worker.end()
    for (const handling of shift.handlings) handling.endedMs = Math.min(handling.endedMs, recorder.nowMs)
    ended.resolve(undefined)
  }
  const end = request.exit === 'kill' ? kill : () => worker.after(0, 'signal', () => over.abort())
  const timer = setTimeout(end, request.forMs)
  call.signal.addEventListener('abort', end)
  workersKilled.signal.addEventListener('abort', kill)
  worker.after(
    0,
    'start',
    () =>
      void (caller.way === 'sdk' ? consume(shift, caller) : poll(shift, call.node)).then(ended.resolve, ended.reject),
  )
  await ended.promise.finally(() => {
    clearTimeout(timer)
    workersKilled.signal.removeEventListener('abort', kill)
    kill()
  })
}

/** Runs a handler up to its ending, which depends only on the seed, the worker, the record and its attempt. */
async function handle(
  { scene, request, id, handlings, end }: Shift,
  record: SeenRecord,
  fence: number,
  leaseMs?: number,
): Promise<Handling> {
  const { recorder, plan } = scene
  const { topic, group, endings, handlerMsMax, exitsWhenBusy = false } = request
  const job = `${record.partition}/${record.offset}`
  const runs = handlings.filter(
    other => other.record.partition === record.partition && other.record.offset === record.offset,
  )
  const random = new RandomStream(plan.seed, `job ${id} ${job} ${runs.length}`)
  // Most handlers are quick, so that slow ones run without a backlog behind them.
  const runMs = random.int(random.chance(SLOW) || exitsWhenBusy ? handlerMsMax : handlerMsMax / 30)
  const never = Number.POSITIVE_INFINITY
  const handling: Handling = {
    worker: id,
    topic,
    group,
    record,
    fence,
    leaseMs,
    beganMs: recorder.nowMs,
    dueMs: recorder.nowMs + runMs,
    endedMs: never,
    confirmedMs: never,
  }
  handlings.push(handling)
  recorder.history.handlings.push(handling)
  recorder.world.log(`worker ${id} begins ${job} of ${topic}, with the key ${record.key} and the fence ${fence}`)
  if (runMs > RACED_MS && record.key !== null)
    setTimeout(() => scene.branches.noteWait(SLOW_HANDLER), random.int(runMs - RACED_MS))
  if (exitsWhenBusy && record.key !== null) end()
  await sleep(runMs)
  handling.endedMs = recorder.nowMs
  const ending = random.pick(endings)
  const mayPause = record.key !== null && plan.groups[group]!.order !== 'partition' && random.chance(PAUSING)
  handling.ending = ending === 'pauseKey' && !mayPause ? 'return' : ending
  recorder.world.log(`worker ${id} ends ${job} with ${handling.ending}`)
  return handling
}

async function consume(shift: Shift, caller: CallerPlan): Promise<void> {
  const { scene, request, over } = shift
  const { topic, group, concurrency, exit, timeoutMs, closeTimeoutMs } = request
  const options = { ...caller.options, ...(closeTimeoutMs !== undefined && { closeTimeoutMs }) }
  const client = connectAs(scene, { ...caller, options })
  const consumption = topicOf(client, topic).consume({ group, ...scene.plan.groups[group], ...BACKOFF })
  const worker = consumption.run(
    async (record, delivery) => {
      const handling = await handle(shift, seenBySdk(record), delivery.fence)
      handling.isAborted = delivery.signal.aborted
      const settlements: Record<Ending, () => PromiseLike<unknown> | undefined> = {
        return: () => undefined,
        throw: () => {
          throw new Error('by chance')
        },
        ack: () => delivery.ack(),
        nack: () => delivery.nack(),
        park: () => delivery.park('by chance'),
        release: () => delivery.release({ delayMs: RELEASE_MS }),
        pauseKey: () => delivery.pauseKey(),
      }
      await settlements[handling.ending!]()?.then(
        () => noteSettled(shift, handling, false),
        error => (error.outcome === 'not_stored' ? noteSettled(shift, handling, true) : Promise.reject(error)),
      )
    },
    { concurrency, timeoutMs, onFailure: () => undefined },
  )
  over.addEventListener('abort', () => void (exit === 'close' ? client.close() : worker.stop().catch(allowUnconfirmed)))
  await worker.finished.finally(() => client.close())
  // The process outlives its handlers, and has time to return their records.
  const lastMs = Math.max(...shift.handlings.map(({ dueMs }) => dueMs))
  if (lastMs > scene.recorder.nowMs) await sleep(lastMs - scene.recorder.nowMs + RETRY_MS)
}

/** `stop()` rejects if it cannot confirm its settlements in time. The history records them as unconfirmed. */
function allowUnconfirmed(error: unknown): void {
  if (!(error instanceof MillraceError && error.code === 'CANCELLED' && error.outcome === 'unknown')) throw error
}

function noteSettled({ scene: { recorder }, id }: Shift, handling: Handling, isLost: boolean): void {
  const { partition, offset } = handling.record
  if (isLost) handling.lostMs = recorder.nowMs
  else handling.confirmedMs = recorder.nowMs
  recorder.world.log(`worker ${id} has ${isLost ? 'lost' : 'settled'} ${partition}/${offset}`)
}

/** Takes records over HTTP, and turns to the next node after each failure. */
async function poll(shift: Shift, firstNode: number): Promise<void> {
  const { scene, request, over } = shift
  const { topic, group, concurrency } = request
  const send = httpSender(scene.cluster)
  const path = `topics/${topic}/groups`
  let node = firstNode
  let hasGroup = false
  const ask = <T>(route: string, content: object): Promise<T[]> =>
    send<T>({ node, signal: AbortSignal.timeout(POLL_MS + LEASE_MS) }, route, { method: 'POST', ...content })
  const takeOnce = async (): Promise<void> => {
    if (!hasGroup) await ask(path, { body: { group, ...scene.plan.groups[group], ...BACKOFF } })
    hasGroup = true
    const query = { max: concurrency, waitMs: POLL_MS, leaseMs: LEASE_MS }
    const [taken] = await ask<{ records: (RecordLine & { receipt: string; fence: number })[] }>(
      `${path}/${group}/take`,
      { query },
    )
    for (const line of taken!.records) {
      const handling = await handle(shift, seenByHttp(line), line.fence, LEASE_MS)
      const list = { return: 'ack', throw: 'nack' }[handling.ending as string] ?? handling.ending!
      const [answer] = await ask<{ lost: string[] }>(`${path}/${group}/settle`, { body: { [list]: [line.receipt] } })
      noteSettled(shift, handling, answer!.lost.length > 0)
      // The later records of the key may be gone with this one. The leases of the others run out.
      if (handling.lostMs !== undefined || list !== 'ack') return
    }
  }
  while (!over.aborted)
    await takeOnce().catch(async error => {
      if (!(error instanceof MillraceError || error instanceof NoAnswer)) throw error
      node = (node % scene.cluster.nodes.length) + 1
      hasGroup = false
      await sleep(RETRY_MS)
    })
}
