/** Draws the callers of a seed, and when each of them makes which call. */
import type { RandomStream } from '../../../../packages/testkit/src/world/index.ts'
import { type Back, type Call, type Operation, SLOW_HANDLER, type Way } from '../base/calls.ts'
import type { CallerPlan, Plan } from '../base/plan.ts'
import { CALL_KINDS, type CallDraw, type DrawnOp } from './call-kinds.ts'
import { KEYS, named, type Trait } from './draw-records.ts'
import { ENABLED, logUniform, several, someOf } from './draws.ts'

/** What a seed has enabled. */
export interface Workload {
  readonly ops: readonly DrawnOp[]
  readonly traits: ReadonlySet<Trait>
  readonly durationMs: number
}

type Start = Pick<Call, 'atMs' | 'after' | 'during'>

type Setting = Pick<Plan, 'cluster' | 'topics' | 'groups' | 'callers'>

const OPS = Object.keys(CALL_KINDS) as DrawnOp[]
const RACES = 2
const HANDLER_RACES = 6
const RACING_CALLS = 5
const LIMIT_MS = { min: 50, max: 60_000 }

/** Appends are always enabled, and workers in most seeds, since most other calls matter only beside them. */
export function drawOps(random: RandomStream): DrawnOp[] {
  const drawn = OPS.filter(op => op === 'append' || random.chance(op === 'work' ? 0.6 : ENABLED))
  return drawn.filter(op => drawn.includes((CALL_KINDS[op].beside ?? op) as DrawnOp))
}

/** Each enabled kind of call gets a caller that can make it. */
export function drawCallers(random: RandomStream, ops: readonly DrawnOp[], nodes: number): CallerPlan[] {
  const ways = someOf<Way>(random, ['sdk', 'http', 'kafka'])
  // Only the SDK has streaming members.
  if (ops.includes('work') && !ways.includes('sdk') && random.chance(0.5)) ways.push('sdk')
  for (const op of ops)
    if (!CALL_KINDS[op].ways.some(way => ways.includes(way))) ways.push(random.pick(CALL_KINDS[op].ways))
  return [...ways, ...several(random.int(3), () => random.pick(ways))].map(way => ({
    way,
    limitMs: logUniform(random, random.pick([LIMIT_MS.min, 1_000]), LIMIT_MS.max),
    isCompressed: random.chance(ENABLED),
    options: {
      ...(random.chance(0.2) && { routing: 'any' }),
      ...(random.chance(0.6) && { attemptTimeoutMs: logUniform(random, LIMIT_MS.min, 1_000) }),
      ...(random.chance(ENABLED) && { topicAgeMaxMs: 500 }),
    },
    node: random.between(1, nodes),
  }))
}

/** @param pauses the names of the pauses at which processes often wait */
export function drawCalls(
  random: RandomStream,
  setting: Setting,
  workload: Workload,
  pauses: readonly string[],
): Call[] {
  const list = new CallList(random, setting, workload)
  const { ops, durationMs } = workload
  const count = logUniform(random, 15, durationMs > 10_000 ? 40 : 80)
  const weighted = ops.flatMap(op =>
    several(CALL_KINDS[op].weight * (op === 'append' ? 2 : random.between(1, 3)), () => op),
  )
  if (ops.includes('work')) for (const topic of Object.keys(setting.topics)) list.add('work', { atMs: 0 }, topic)
  if (ops.includes('backup')) several(2, () => list.add('backup', { atMs: random.int(durationMs / 2) }))
  // Calls that follow each other race with the operation that waits.
  const race = (pause: string, races: number, others: readonly DrawnOp[]): void => {
    for (let time = 0; time < races; time++) {
      let start: Start = { atMs: 0, during: { pause, time } }
      for (let at = 0; at < RACING_CALLS; at++)
        start = { ...start, after: list.add(random.chance(0.5) ? 'append' : random.pick(others), start) }
    }
  }
  for (const pause of pauses)
    race(
      pause,
      RACES,
      weighted.filter(op => op !== 'work' && op !== 'backup'),
    )
  const onJobs = weighted.filter(op => CALL_KINDS[op].endsJobs === true)
  if (ops.includes('work') && onJobs.length > 0) race(SLOW_HANDLER, HANDLER_RACES, onJobs)
  // Half of the calls follow the one before at once, so that they meet in a batch or a queue.
  for (let at = 0, atMs = 0; at < count; at++) {
    atMs = random.chance(0.5) ? atMs + random.int(10) : random.int(durationMs)
    list.add(random.pick(weighted), { atMs })
  }
  if (ops.includes('work')) for (const topic of Object.keys(setting.topics)) list.addDeploy(topic)
  return list.calls.toSorted((a, b) => a.atMs - b.atMs)
}

class CallList {
  readonly calls: Call[] = []
  readonly #random: RandomStream
  readonly #setting: Setting
  readonly #workload: Workload
  readonly #ids: readonly string[]
  readonly #keys: readonly string[]

  constructor(random: RandomStream, setting: Setting, workload: Workload) {
    this.#random = random
    this.#setting = setting
    this.#workload = workload
    this.#ids = several(random.pick([5, 5, 100]), at => `id-${at}`)
    this.#keys = random.chance(0.6) ? KEYS.slice(0, 3) : KEYS
  }

  /** Adds a call, and those that follow it: its repeats, and the calls that show its effect. @returns its id */
  add(op: DrawnOp, start: Start, topic?: string): number {
    const random = this.#random
    const { topics, groups, callers } = this.#setting
    const { keys, isRepeatable, draw: drawOperation, observers } = CALL_KINDS[op]
    const caller = this.#callerFor(op)!
    const draw: CallDraw = {
      random,
      way: callers[caller]!.way,
      traits: this.#workload.traits,
      ids: this.#ids,
      keys: this.#keys,
      topic:
        topic ?? random.pick(Object.keys(topics).filter(name => topics[name]!.keys === (keys ?? topics[name]!.keys))),
      topics,
      group: random.pick(Object.keys(groups).slice(0, topic === undefined ? undefined : 1)),
      leftMs: Math.max(0, this.#workload.durationMs - start.atMs),
      isFirst: topic !== undefined,
    }
    const operation = { op, ...drawOperation(draw) } as Operation<Back>
    const isAborted = op !== 'work' && random.chance(isRepeatable && op !== 'append' ? 0.25 : 0.05)
    const abortMs = isAborted && { abortMs: logUniform(random, 1, 2_000) }
    const isAimed = start.during?.pause === SLOW_HANDLER || (op !== 'append' && random.chance(0.7))
    const id = this.#push({ ...start, caller, operation, ...abortMs, isAimed })
    let after = id
    const repeat = (repeated: Operation<Back>, count: number): void => {
      for (let at = 0; at < count; at++)
        after = this.#push({ ...start, caller, operation: repeated, after, isRepeat: true })
    }
    if (isRepeatable) repeat(operation, op === 'append' ? random.int(2) : random.between(1, 3))
    if (op === 'deleteTopic') {
      after = this.#push({ ...start, caller, operation: { op: 'createTopic', topic: draw.topic }, after })
      repeat({ op: 'createTopic', topic: draw.topic }, 2)
    }
    for (const observer of observers?.(operation as never, draw) ?? []) {
      const other = this.#callerFor(observer.op as DrawnOp, 'key' in observer)
      const isUseless = observer.op === 'openRecords' && !this.#workload.ops.includes('work')
      if (other !== undefined && !isUseless && (observer.op !== 'read' || random.chance(0.5)))
        this.#push({ ...start, caller: other, operation: observer, after })
    }
    return id
  }

  /** May add an SDK worker that closes in the middle of a job, beside the topic's first worker. */
  addDeploy(topic: string): void {
    const { groups, callers } = this.#setting
    const caller = callers.findIndex(({ way }) => way === 'sdk')
    if (caller === -1 || this.#random.chance(0.5)) return
    const operation: Operation<Back> = {
      op: 'work',
      topic,
      group: Object.keys(groups)[0]!,
      forMs: this.#workload.durationMs,
      concurrency: 4,
      handlerMsMax: 3_000,
      endings: ['return'],
      exit: 'close',
      closeTimeoutMs: 20,
      exitsWhenBusy: true,
    }
    this.#push({ atMs: 0, caller, operation })
  }

  #callerFor(op: DrawnOp, needsKeys = false): number | undefined {
    const { callers } = this.#setting
    const ways = CALL_KINDS[op].ways.filter(way => way !== 'kafka' || !needsKeys)
    const able = [...callers.keys()].filter(caller => ways.includes(callers[caller]!.way))
    return able.length === 0 ? undefined : this.#random.pick(able)
  }

  #push(call: Omit<Call, 'id' | 'node'>): number {
    const id = this.calls.length + 1
    const node = this.#random.between(1, this.#setting.cluster.nodes)
    this.calls.push({ ...call, id, node, operation: withNames(call.operation, id) })
    return id
  }
}

/** Gives the records of a call their names. A repeat has other names, so the log shows which call was stored. */
export function withNames(operation: Operation<Back>, call: number): Operation<Back> {
  if (operation.op === 'schedule') return { ...operation, record: named(operation.record, call, 0) }
  if (operation.op !== 'append' && operation.op !== 'appendAll') return operation
  return { ...operation, records: operation.records.map((record, at) => named(record, call, at)) } as Operation<Back>
}
