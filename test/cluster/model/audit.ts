/**
 * The calls that no seed draws. After the last fault they show that the cluster serves again, and look at everything that the
 * drawn calls have left behind. The model judges their answers like all others.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Back, FIRST_AUDIT_ID, type Operation, type Way } from './base/calls.ts'
import type { Attempt, History } from './base/history.ts'
import { LETTERS } from './base/plan.ts'
import { answerText, requestText } from './base/texts.ts'
import { Caller } from './callers/caller.ts'
import { LAST_KEY, unreadiness } from './callers/commands.ts'
import type { Scene } from './callers/driver.ts'
import { withNames } from './plan/draw-calls.ts'
import { KEYS } from './plan/draw-records.ts'
import { noJobIsSkipped } from './rules/groups.ts'
import { type Violation, violation } from './rules/guarantees.ts'
import { parkingsGetLetters } from './rules/letters.ts'
import { outstandingIn } from './rules/model.ts'
import { maybePaused } from './rules/pauses.ts'
import { attemptsOf } from './rules/queries.ts'

/** The time for each step. A new leader waits 45 s for a missing worker, and an erasure may take two minutes. */
export const RECOVERY_MS = 150_000
const RETRY_MS = 500
const LIMIT_MS = 10_000
const WAYS: readonly Way[] = ['sdk', 'http', 'kafka']

/** The cluster has not done in time what it has to do. */
export class Overdue extends Error {
  readonly violation: Violation

  constructor(overdue: Violation) {
    super(overdue.text)
    this.violation = { ...overdue, text: `${overdue.text}, after ${RECOVERY_MS / 1_000} s without a fault` }
  }
}

/** @param outstanding says what is still to be done @throws Overdue */
export async function inTime(outstanding: () => Promise<Violation | undefined> | Violation | undefined): Promise<void> {
  for (const endMs = Date.now() + RECOVERY_MS; ; await sleep(RETRY_MS)) {
    const left = await outstanding()
    if (left === undefined) return
    if (Date.now() > endMs) throw new Overdue(left)
  }
}

/** The distinct targets of some calls. */
function targets<T extends object>(requests: readonly T[]): T[] {
  return [...new Map(requests.map(request => [JSON.stringify(request), request])).values()]
}

export class Audit {
  readonly #scene: Scene
  readonly #callers: Readonly<Record<Way, Caller>>
  #nextId = FIRST_AUDIT_ID

  constructor(scene: Scene) {
    const callerOf = (way: Way, at: number) => [
      way,
      new Caller(scene, scene.plan.callers.length + at, {
        way,
        limitMs: LIMIT_MS,
        isCompressed: false,
        options: {},
        node: 1,
      }),
    ]
    this.#scene = scene
    this.#callers = Object.fromEntries(WAYS.map(callerOf))
  }

  async createTopics(): Promise<void> {
    const { topics, groups } = this.#scene.plan
    const letters = Object.values(groups).some(({ deadLetters }) => deadLetters !== undefined) ? [LETTERS] : []
    await Promise.all(
      [...Object.keys(topics), ...letters].map(topic => this.#insist('sdk', { op: 'createTopic', topic })),
    )
  }

  async appendToAll(): Promise<void> {
    const records = [{ name: '', key: null, bytes: 20, headers: [] }]
    await this.#each(
      'sdk',
      this.#topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partition }) => ({ op: 'append', topic: name, partition, records })),
      ),
    )
  }

  /** The manual says to repeat an erasure that has failed. */
  async finishErasures(): Promise<void> {
    const failed = attemptsOf(this.#scene.recorder.history, 'erase', 'eraseAll').filter(
      ({ outcome }) => outcome === 'unknown',
    )
    await this.#each('sdk', targets(failed.map(({ request }) => ({ ...request, now: false }))))
  }

  /** Needs only a majority. */
  async lookAtAll(): Promise<void> {
    const { plan, recorder } = this.#scene
    const commits = attemptsOf(recorder.history, 'commit').map(({ request: { topic, group, partition } }) => ({
      op: 'committed' as const,
      topic,
      group,
      partition,
    }))
    await this.appendToAll()
    await Promise.all([
      this.#each(
        'kafka',
        this.#topics.map(({ name }) => ({ op: 'read', topic: name, from: { partition: 0, offset: { back: 5 } } })),
      ),
      this.#each('sdk', [
        ...this.#topics.map(({ name }) => ({ op: 'read' as const, topic: name })),
        ...this.#topics.flatMap(({ name }) =>
          plan.topics[name]!.keys ? KEYS.slice(0, 3).map(key => ({ op: 'latest' as const, topic: name, key })) : [],
        ),
        ...this.#groups.map(group => ({ op: 'openRecords' as const, ...group })),
      ]),
      this.#each(
        'kafka',
        targets(commits).filter(({ topic, partition }) => recorder.topic(topic)?.partitions[partition]),
      ),
    ])
  }

  /**
   * Retries all parked jobs once they have their letters, and lets a worker do them. Paused keys are resumed only when all others are done. Scheduled
   * records and atomic appends have to arrive meanwhile.
   */
  async drain(): Promise<void> {
    const { recorder, cluster } = this.#scene
    await inTime(() => [...parkingsGetLetters(recorder.history)][0])
    const drained = new AbortController()
    const worker = {
      op: 'work',
      forMs: 3 * RECOVERY_MS,
      concurrency: 64,
      handlerMsMax: 1,
      endings: ['return'],
      exit: 'stop',
    } as const
    const workers = this.#groups.map(group => this.#perform('sdk', { ...worker, ...group }, 1, drained.signal))
    await using client = cluster.connect()
    const retryAll = (): Promise<void> =>
      this.#each(
        'sdk',
        this.#groups.map(group => ({ op: 'retry', ...group })),
      )
    const paused = maybePaused(recorder.history).filter(({ topic, group }) => {
      const { order = 'partition' } = recorder.topic(topic)?.groups.get(group) ?? {}
      return order !== 'partition'
    })
    const isPaused = (topic: string, group: string, key: string | null): boolean =>
      paused.some(one => one.topic === topic && one.group === group && one.key === key)
    if (paused.length > 0)
      await inTime(async () => {
        await retryAll()
        return [...noJobIsSkipped(recorder.history, isPaused)][0]
      })
    await inTime(async () => {
      await retryAll()
      await this.#each(
        'sdk',
        paused.map(key => ({ op: 'resumeKey', ...key })),
      )
      for (const { topic, group } of this.#groups) {
        const partitions = await client.groups.describe(topic, group).then(({ partitions }) => partitions, String)
        const lagging =
          typeof partitions === 'string'
            ? partitions
            : partitions.find(({ leaderNode, unsettled }) => leaderNode === 0 || unsettled > 0)
        if (lagging !== undefined)
          return violation('groups', `the group ${group} of ${topic} does not drain: ${JSON.stringify(lagging)}`)
      }
      return outstandingIn(recorder.history)[0]
    })
    drained.abort()
    await Promise.all(workers)
  }

  /** Needs all nodes. */
  async lookAtEachNode(): Promise<void> {
    const { recorder, cluster } = this.#scene
    await inTime(async () => {
      const { partitions } = await cluster.processes.summary()
      const lagging = partitions.find(
        ({ leader, lag }) => leader === 0 || [...lag.values()].some(entries => entries > 0),
      )
      const unready = await Promise.all(cluster.nodes.map(({ layout }) => unreadiness(cluster, layout.adminUrl)))
      const node = unready.findIndex(reason => reason !== undefined)
      if (node >= 0) return violation('available', `node ${node + 1} does not serve: ${unready[node]}`)
      return lagging && violation('available', `the replicas of ${lagging.topic}/${lagging.partition} do not catch up`)
    })
    for (const { name: topic } of this.#topics.filter(({ name }) => isErased(recorder.history, name))) {
      await this.#insist('sdk', { op: 'erase', topic, key: LAST_KEY, now: true })
      await this.#insist('sdk', { op: 'purge', topic })
    }
    await Promise.all(
      cluster.nodes.flatMap(({ node }) =>
        this.#topics.map(({ name }) => this.#insist('http', { op: 'read', topic: name }, node)),
      ),
    )
  }

  get #topics(): History['topics'] {
    return this.#scene.recorder.history.topics.filter(({ deleted }) => deleted === undefined)
  }

  /** The consumer groups that have had a worker, and exist. */
  get #groups(): { topic: string; group: string }[] {
    const { recorder } = this.#scene
    const worked = attemptsOf(recorder.history, 'work').map(({ request: { topic, group } }) => ({ topic, group }))
    return targets(worked).filter(({ topic, group }) => recorder.topic(topic)?.groups.has(group))
  }

  async #each(way: Way, operations: readonly Operation<Back>[]): Promise<void> {
    await Promise.all(operations.map(operation => this.#insist(way, operation)))
  }

  /** Repeats a call until it succeeds. A deletion whose caller has left may still remove its topic, and a trim its offset. */
  #insist(way: Way, operation: Operation<Back>, node?: number): Promise<void> {
    const { recorder, cluster } = this.#scene
    let attempts = 0
    return inTime(async () => {
      const attempt = await this.#perform(way, operation, node ?? 1 + (attempts++ % cluster.nodes.length))
      const isGone =
        operation.op !== 'createTopic' && 'topic' in operation && recorder.topic(operation.topic) === undefined
      if (attempt.outcome === 'ok' || isGone || attempt.error?.code === 'OFFSET_OUT_OF_RANGE') return undefined
      return violation(
        'available',
        `${requestText(attempt.request)} still fails: ${answerText(attempt, recorder.history)}`,
        attempt.id,
      )
    })
  }

  #perform(way: Way, operation: Operation<Back>, node: number, ended?: AbortSignal): Promise<Attempt> {
    const id = this.#nextId++
    return this.#callers[way].perform({ id, node, operation: withNames(operation, id) }, ended)
  }
}

function isErased(history: History, topic: string): boolean {
  return attemptsOf(history, 'erase', 'eraseAll').some(({ request }) => request.topic === topic)
}
