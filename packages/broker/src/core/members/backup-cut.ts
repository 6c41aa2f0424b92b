/**
 * Takes the cut of a backup: an index for each Raft group, at which all of them stood at one instant. The catalogue's
 * leader coordinates. See docs/internals/backup-cut.md.
 */
import { randomInt } from 'node:crypto'
import { BackupService } from '@millrace/proto'
import { Condition, invariants, MillraceError } from '@millrace/record'
import { CATALOGUE_GROUP, CUT_LEVEL, type TopicInfo } from '@millrace/topics'
import { within } from '../../base/support/timing.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { Handler } from '../cluster/node-call.ts'

type Calls = typeof BackupService.method

/** A leader's answer in the first round. */
interface Held {
  readonly node: number
  readonly term: bigint
  readonly index: bigint
}

const CUT_IDS = 2 ** 32
/** The time limit for the catalogue to apply its entries, and for the second round. */
const ROUND_MS = 2_000
/** The tolerated difference between the clocks of two leaders of the catalogue. */
const CLOCKS_MS = 60_000

/** @throws MillraceError CHANGE_IN_PROGRESS if this attempt has failed; THROTTLED, UNSUPPORTED */
export const takeCut: Handler<Calls['takeCut']> = async (context, { topicIds, holdMs }) => {
  const { topics, nodeId, directory, isConnected, call } = context
  if (topics.featureLevel < CUT_LEVEL) throw new MillraceError('UNSUPPORTED', `a cut needs feature level ${CUT_LEVEL}`)
  if (holdMs === 0) throw new MillraceError('INVALID_ARGUMENT', 'hold_ms is missing')
  const time = BigInt(Date.now())
  const cut = randomInt(CUT_IDS)
  const held = new Map<number, Held>()
  const answered = new Condition()
  const hold = async (node: number): Promise<void> => {
    await invariants?.pause('before a node is asked to hold')
    const { commits } = await call(BackupService.method.holdCommits, { node, cut, topicIds, holdMs })
    for (const { group, term, index } of commits)
      if (term > (held.get(Number(group))?.term ?? 0n)) held.set(Number(group), { node, term, index })
    answered.notify()
  }
  const release = async (node: number): Promise<ReadonlySet<number>> => {
    await invariants?.pause('between the rounds of a cut')
    return new Set((await call(BackupService.method.releaseCommits, { node, cut })).groups.map(Number))
  }

  const others = directory.nodes.flatMap(({ node }) => (node !== nodeId && isConnected(node) ? node : []))
  const holds = new Map([nodeId, ...others].map(node => [node, hold(node)]))
  const allAnswered = Promise.allSettled(holds.values())
  const wanted = new Map([[CATALOGUE_GROUP, 'the catalogue']])
  const firstRound = async (): Promise<void> => {
    await holds.get(nodeId)
    await invariants?.pause('in the first round of a cut')
    for (const [group, name] of await heldGroups(context, held.get(CATALOGUE_GROUP), topicIds)) wanted.set(group, name)
    // A silent node is not waited for once its Raft groups have other leaders.
    const isCovered = (): boolean => [...wanted.keys()].every(group => held.has(group))
    await Promise.race([allAnswered, answered.until(isCovered, { ms: holdMs })])
  }
  const [outcome] = await Promise.allSettled([firstRound()])

  // This is the instant of the cut. Later answers do not count.
  const commits = Array.from(wanted, ([group, name]) => ({ group, name, held: held.get(group) }))
  const releases = new Map(
    Array.from(holds, ([node, done]) => [node, done.then(() => release(node)).catch(() => undefined)]),
  )
  if (outcome.status === 'rejected') throw outcome.reason
  for (const { name, held } of commits) if (held === undefined) throw notTaken(`${name} has no leader that answers`)
  const confirmed = new Map<number, ReadonlySet<number> | undefined>()
  const leaders = new Set(commits.map(({ held }) => held!.node))
  await within(ROUND_MS, Promise.all(Array.from(leaders, async node => confirmed.set(node, await releases.get(node)))))
  const unconfirmed = commits.find(({ group, held }) => confirmed.get(held!.node)?.has(group) !== true)
  if (unconfirmed !== undefined) {
    invariants?.reached('a cut is not confirmed')
    throw notTaken(`the leader of ${unconfirmed.name} did not confirm its hold`)
  }
  return {
    time,
    commits: commits.map(({ group, held }) => ({ group: BigInt(group), index: held!.index, term: held!.term })),
  }
}

/** The partitions that the catalogue has at its held index, by Raft group. */
async function heldGroups(
  { topics, nodeId }: BrokerContext,
  catalogue: Held | undefined,
  topicIds: readonly bigint[],
): Promise<readonly (readonly [number, string])[]> {
  if (catalogue?.node !== nodeId) throw notTaken('the catalogue is changing its leader')
  const { handle } = topics.replicas().find(({ topic }) => topic === '')!
  // The state cannot be ahead unless the hold has expired, and then the second round fails.
  if (!(await within(ROUND_MS, handle.waitApplied(Number(catalogue.index))))) throw notTaken('the catalogue is behind')
  return chosen(topics.list(), topicIds).flatMap(({ name, partitions }) =>
    partitions.map(({ group, partition }) => [group, `${name}/${partition}`] as const),
  )
}

function chosen(topics: readonly TopicInfo[], ids: readonly bigint[]): readonly TopicInfo[] {
  return topics.filter(({ id }) => ids.length === 0 || ids.includes(BigInt(id)))
}

function notTaken(reason: string): MillraceError {
  return new MillraceError('CHANGE_IN_PROGRESS', reason)
}

/** @throws MillraceError THROTTLED */
export const holdCommits: Handler<Calls['holdCommits']> = ({ topics }, { cut, topicIds, holdMs }) => {
  const names = new Set(['', ...chosen(topics.list(), topicIds).map(({ name }) => name)])
  const handles = topics.replicas().flatMap(({ topic, handle }) => (names.has(topic) ? handle : []))
  const held = topics.commitHolds.hold(cut, handles, holdMs)
  return {
    commits: held.map(({ group, term, index }) => ({ group: BigInt(group), term: BigInt(term), index: BigInt(index) })),
  }
}

export const releaseCommits: Handler<Calls['releaseCommits']> = async ({ topics }, { cut }) => ({
  groups: (await topics.commitHolds.release(cut)).map(BigInt),
})

/** @throws MillraceError INVALID_ARGUMENT for a time that would hide a missing backup; UNSUPPORTED */
export const recordBackup: Handler<Calls['recordBackup']> = async ({ topics }, { time }) => {
  if (time <= 0n || time > Date.now() + CLOCKS_MS)
    throw new MillraceError('INVALID_ARGUMENT', `time: ${time} is not a past time in Unix milliseconds`)
  await topics.recordBackup(Number(time))
  return {}
}
