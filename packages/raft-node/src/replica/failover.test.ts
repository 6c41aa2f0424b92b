import { afterEach, expect, onTestFinished, test } from 'vitest'
import type { Clock } from '../base/clock.ts'
import type { NodeTiming } from '../base/timing.ts'
import type { GroupMessage, Transport, TransportHandler } from '../peers/transport.ts'
import { ScriptedLeader } from '../testing/scripted-leader.ts'
import { configurationOf, replicaOn, TestCluster, type TestClusterOptions } from '../testing/test-cluster.ts'
import { until } from '../testing/until.ts'
import { VirtualClock } from '../testing/virtual-clock.ts'

/** Far longer than any test waits: a leader that is elected here was elected on evidence. */
const PATIENT: NodeTiming = { heartbeatMs: 50, electionTimeoutMinMs: 60_000, campaignRankDelayMs: 20 }

const running: TestCluster[] = []

async function cluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const started = await TestCluster.start({ timing: PATIENT, ...options })
  running.push(started)
  return started
}

function handlerOf(transport: Transport): TransportHandler {
  return (transport as unknown as { readonly handler: TransportHandler }).handler
}

afterEach(async () => {
  for (const started of running.splice(0)) await started.stop()
})

/** Time for a test in which a busy machine must change nothing. */
function passingTime(): VirtualClock {
  const clock = new VirtualClock()
  const passing = clock.run()
  onTestFinished(() => {
    clock.stop()
    return passing
  })
  return clock
}

test('at start a leader is elected as soon as a quorum is connected', async () => {
  const c = await cluster()
  await c.append('a')
  await c.converged(1)
})

test('the first node leads a new urgent group, also when it starts a little after the others', async () => {
  const clock = passingTime()
  const c = new TestCluster({ groups: [0], urgentGroups: [0], timing: PATIENT, clock: () => clock, network: { clock } })
  running.push(c)
  for (const id of [2, 3]) await c.startNode(id)
  await new Promise<void>(resolve => clock.setTimer(100, resolve))
  await c.startNode(1)
  expect(await c.leader()).toBe(1)
})

test('a leader whose process is gone is replaced without waiting for the election timeout, again and again', async () => {
  const c = await cluster()
  for (let round = 0; round < 3; round++) {
    await c.append(`round ${round}`)
    const old = await c.leader()
    await c.kill(old)
    await c.append(`after ${round}`)
    await c.startNode(old)
  }
  await c.converged(6)
})

test('replicas do not wait for their initial leader when its node is gone', async () => {
  const configuration = configurationOf([1, 2, 3])
  const clock = passingTime()
  const timing = { nodes: [2, 3], configuration, initialLeader: 1, timing: PATIENT }
  const c = new TestCluster({ ...timing, clock: () => clock, network: { clock } })
  running.push(c)
  const leader = await ScriptedLeader.on(c.network, 1)
  for (const id of c.nodeIds) await c.startNode(id)
  await until('they know its node', () => [...c.up.values()].every(({ node }) => node.isConnected(1)))
  // Many times what it takes without a leader to wait for.
  const connectedMs = clock.monotonicMs()
  await until('time passes', () => clock.monotonicMs() > connectedMs + 5_000)
  expect([...c.up.values()].flatMap(({ events }) => events.filter(({ group }) => group !== undefined))).toEqual([])
  await leader.close()
  await c.append('a')
})

test('replicas do not wait for their initial leader when the connection to its node times out', async () => {
  const clock = passingTime()
  const group = { nodes: [2, 3], configuration: configurationOf([1, 2, 3]), initialLeader: 1, timing: PATIENT }
  const c = new TestCluster({ ...group, clock: () => clock, network: { clock } })
  running.push(c)
  const frozen = await ScriptedLeader.on(c.network, 1)
  onTestFinished(() => frozen.close())
  for (const id of c.nodeIds) await c.startNode(id)
  await until('they know its node', () => [...c.up.values()].every(({ node }) => node.isConnected(1)))
  const lostMs = clock.monotonicMs()
  for (const { transport } of c.up.values()) {
    transport.isConnected = node => node !== 1
    handlerOf(transport).unreachable(1)
  }
  await c.append('a')
  expect(clock.monotonicMs() - lostMs).toBeLessThan(PATIENT.electionTimeoutMinMs!)
})

test('of many groups, those of a lost node move to both others', async () => {
  const groups = Array.from({ length: 24 }, (_, i) => i + 1)
  const clock = passingTime()
  const c = await cluster({ groups, clock: () => clock, network: { clock } })
  await Promise.all(groups.map(group => c.append('a', group)))
  const victim = 1
  const orphans = groups.filter(group => c.leaderOf(group) === victim)
  await c.kill(victim)
  await Promise.all(groups.map(group => c.append('b', group)))
  const heirs = new Set(orphans.map(group => c.leaderOf(group)))
  expect(heirs.size).toBeGreaterThan(orphans.length > 8 ? 1 : 0)
})

test('where votes take longer than the waits, the waits grow until a candidate wins', async () => {
  const groups = Array.from({ length: 12 }, (_, i) => i + 1)
  const clock = passingTime()
  const c = await cluster({ groups, clock: () => clock, network: { clock } })
  await Promise.all(groups.map(group => c.append('a', group)))
  c.network.setFaults({ delayMsMax: 700 })
  await c.kill(1)
  await until('every group has a leader', () => groups.every(group => [2, 3].includes(c.leaderOf(group))))
  const terms = groups.map(group => c.handle(2, group).term)
  c.network.setFaults({})
  await Promise.all(groups.map(group => c.append('b', group)))
  expect(Math.max(...terms)).toBeLessThan(12)
})

test('false evidence has no effect while the other replicas still have the leader', async () => {
  const c = await cluster()
  await c.append('a')
  const leader = await c.leader()
  const { term } = c.handle(leader)
  const misled = c.nodeIds.find(id => id !== leader)!
  await until('it knows the leader', () => c.handle(misled).leaderNode === leader)
  const host = c.up.get(misled)!.node as unknown as { gone(node: number): void }
  host.gone(leader)
  await until('it has forgotten the leader', () => c.handle(misled).leaderNode !== leader)
  await until('and hears from it again', () => c.handle(misled).leaderNode === leader)
  await c.append('b')
  expect(c.handle(leader).leading).toBe(true)
  expect(c.handle(leader).term).toBe(term)
})

test('a vote that is given in the turn of a campaign cancels the campaign: the candidate gets its time to win', async () => {
  const clock = passingTime()
  let deliver: ((message: GroupMessage) => void) | undefined
  const vote = (): void => {
    const { term } = c.handle(1)
    const message = { from: replicaOn(2), to: replicaOn(1), term: term + 1, lastIndex: 1_000, lastTerm: term }
    deliver?.({ group: 7, message: { type: 'vote', ...message, transfer: false } })
    deliver = undefined
  }
  // Only the campaign timer is this short. The vote arrives after it fires and before the next turn.
  const setTimer: Clock['setTimer'] = (delayMs, run) =>
    clock.setTimer(delayMs, () => {
      run()
      if (delayMs < PATIENT.heartbeatMs! && c.up.has(1)) vote()
    })
  const timed: Clock = {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    setTimer,
    nextTurn: run => clock.nextTurn(run),
  }
  const c = new TestCluster({
    nodes: [1],
    configuration: configurationOf([1, 2, 3]),
    timing: PATIENT,
    clock: () => timed,
    network: { clock },
  })
  running.push(c)
  const { transport } = await c.startNode(1)
  deliver = message => handlerOf(transport).receive(2, [message])
  const sentMs: Record<string, number> = {}
  c.network.setFilter((_from, _to, { message }) => {
    sentMs[message.type] ??= clock.monotonicMs()
    return true
  })
  const candidate = await ScriptedLeader.on(c.network, 2)
  await until('it campaigns in the end', () => sentMs.preVote !== undefined)
  expect(sentMs.voteResponse).toBeGreaterThan(0)
  expect(sentMs.preVote! - sentMs.voteResponse!).toBeGreaterThanOrEqual(200)
  await candidate.close()
})
