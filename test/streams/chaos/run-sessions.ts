/** Writes and reads sessions in a cluster of three real processes, while the leaders are killed, frozen or restarted. */

import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { bytes, type Client } from '@millrace/client'
import { type FaultsEnd, type FaultTarget, LeaderFaults } from '../../../packages/testkit/src/chaos/index.ts'
import { startCluster } from '../../../packages/testkit/src/index.ts'
import { seededRandom } from '../../linearizability/random-history.ts'
import { Balancer } from './balancer.ts'
import { checkSessions, type SessionHistory, type SessionsVerdict } from './check-sessions.ts'
import { chunksOfRecord, TOPIC } from './chunks.ts'
import { KilledWriters, LEASED_TOPIC } from './killed-writers.ts'
import type { Session } from './session.ts'
import { Sessions, type SessionsLoad } from './sessions.ts'

export interface SessionsRun extends SessionsLoad {
  /** The time begins when all sessions run. */
  readonly until: FaultsEnd
  /** How long all nodes run at most before each fault. */
  readonly calmMsMax: number
  /** Keeps the data and the logs of the nodes. Default: a temporary folder. */
  readonly dir?: string | undefined
}

export interface SessionsResult extends SessionsVerdict {
  readonly kills: number
  readonly freezes: number
  /** Appends that were sent again, and recognised. */
  readonly duplicates: number
  /** Attempts that failed, by cause. */
  readonly errors: Readonly<Record<string, number>>
}

const PARTITIONS = 3
const TIMEOUT_MS = 60_000
/** What happens to leaders, in turn. */
const FAULTS = [kill, freeze, killBriefly, killBriefly, restart, kill, killBriefly, restart, killBriefly]

/** @throws Error if a node ends on its own, a request is refused for good, or a writer or a tab stalls */
export async function runSessions(run: SessionsRun): Promise<SessionsResult> {
  await using cluster = await startCluster({ secure: false, ...(run.dir !== undefined && { dir: run.dir }) })
  await using client = cluster.connect({ connectTimeoutMs: TIMEOUT_MS })
  for (const topic of [TOPIC, LEASED_TOPIC])
    await client.topics.create(topic, { partitions: PARTITIONS, retentionMs: 0, keys: true })
  await cluster.leaders(TOPIC)
  const ended = new AbortController()
  setMaxListeners(0, ended.signal)
  const balancer = new Balancer(cluster, ended.signal)
  const sessions = new Sessions(balancer, run)
  const faults = new LeaderFaults(cluster)
  const writers = new KilledWriters(client, cluster.urls)
  try {
    await disturb(faults, sessions, writers, run)
    await sessions.close()
    // A node that answers 503 indefinitely must not hold up the verdict.
    const giveUp = setTimeout(() => ended.abort(), TIMEOUT_MS).unref()
    const histories: SessionHistory[] = []
    for (const session of sessions.all) {
      histories.push(await historyOf(session))
      giveUp.refresh()
    }
    clearTimeout(giveUp)
    const records = await storedChunks(client, sessions.all)
    await faults.assertNodesRun()
    const { kills, freezes } = faults
    const verdict = checkSessions({ sessions: histories, records, kills })
    const violations = [...verdict.violations, ...(await writers.violations())]
    return { ...verdict, violations, kills, freezes, duplicates: balancer.duplicates, errors: balancer.errors }
  } catch (error) {
    throw new Error(`${String(error)}; failed attempts: ${JSON.stringify(balancer.errors)}`, { cause: error })
  } finally {
    ended.abort()
  }
}

async function disturb(
  faults: LeaderFaults,
  sessions: Sessions,
  writers: KilledWriters,
  run: SessionsRun,
): Promise<void> {
  const random = seededRandom(run.seed + 1)
  await sessions.written()
  await faults.repeat(run.until, async round => {
    await sleep(random() * run.calmMsMax)
    const target = { topic: TOPIC, partition: Math.floor(random() * PARTITIONS) }
    const fault = (): Promise<void> => FAULTS[round % FAULTS.length]!(faults, target, sessions)
    await (round % 2 === 0 ? writers.during(fault) : fault())
  })
}

/** The node comes back only when every writer and every tab has gone on without it. */
function kill(faults: LeaderFaults, target: FaultTarget, sessions: Sessions): Promise<void> {
  return faults.kill(target, async node => {
    await sessions.written()
    await sessions.shown()
    await node.restart()
  })
}

/** The node is started again at once, as by a supervisor. */
function killBriefly(faults: LeaderFaults, target: FaultTarget, sessions: Sessions): Promise<void> {
  return faults.kill(target, async node => {
    await Promise.all([node.restart(), sessions.written()])
    await sessions.shown()
  })
}

async function restart(faults: LeaderFaults, target: FaultTarget, sessions: Sessions): Promise<void> {
  await faults.restart(target)
  await sessions.written()
  await sessions.shown()
}

/** The node wakes up as a deposed leader, with old requests in its sockets and tabs that still wait for it. */
async function freeze(faults: LeaderFaults, target: FaultTarget, sessions: Sessions): Promise<void> {
  await faults.freeze(target, () => sessions.written())
  await sessions.shown()
}

async function historyOf(session: Session): Promise<SessionHistory> {
  const { name, sent, inherited, tabs } = session
  return { name, sent, inherited, readings: [...tabs.flatMap(tab => tab.readings), await session.catchUp()] }
}

/** As an ordinary reader of the topic gets them. A control record would fail it, since it has no value. */
async function storedChunks(client: Client, sessions: readonly Session[]): Promise<Map<string, string[]>> {
  const types = new Map(sessions.map(({ name, type }) => [name, type]))
  const stored = new Map<string, string[]>()
  for await (const { records } of client.topic(TOPIC, { value: bytes }).read({ from: 'earliest' })) {
    for (const record of records) {
      const key = record.key ?? ''
      if (!stored.has(key)) stored.set(key, [])
      stored.get(key)!.push(...chunksOfRecord(types.get(key) ?? 'text/plain', record.value))
    }
  }
  return stored
}
