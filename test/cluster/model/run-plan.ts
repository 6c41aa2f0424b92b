/** Runs one plan in a simulated world, and asks the model for its verdict. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import { startCluster, type TestCluster } from '../../end-to-end/base/testkit.ts'
import { copyFolder, setAside, WITNESSED_MS } from '../table/base/folders.ts'
import { VALID_DAYS } from '../table/base/stage.ts'
import type { ProgramName } from '../table/cells.ts'
import { GrowingCluster } from '../table/events/growth.ts'
import { Meeting, violationsIn } from '../table/meeting.ts'
import { Audit, inTime, Overdue } from './audit.ts'
import type { Call } from './base/calls.ts'
import type { Attempt } from './base/history.ts'
import { type ClusterPlan, nodeHost, type Plan } from './base/plan.ts'
import { requestText } from './base/texts.ts'
import { Caller } from './callers/caller.ts'
import { millrace } from './callers/commands.ts'
import type { Branches } from './cluster/branches.ts'
import type { FaultScene } from './cluster/fault-actions.ts'
import { FaultRunner, type Struck } from './cluster/fault-runner.ts'
import { Observer } from './cluster/observer.ts'
import type { Recorder } from './cluster/recorder.ts'
import { type Violation, violation } from './rules/guarantees.ts'
import { violationsOf } from './rules/model.ts'

/** Nodes notice a broken link, and hand over their leaderships, within this time. Until then they may still trust tokens. */
const NOTICED_MS = 15_000
/** Retention closes a segment and removes it within this time. */
const RETAINED_MS = 4_000
/** A caller waits this long before it repeats a call. */
const REPEAT_MS = 700

export interface Verdict {
  readonly violations: readonly Violation[]
  /** The failures that no rule of the model covers. */
  readonly findings: readonly string[]
  readonly struck: readonly Struck[]
}

export async function runPlan(plan: Plan, recorder: Recorder, branches: Branches): Promise<Verdict> {
  using observer = new Observer(recorder, plan.topics)
  const cluster = await startDrawnCluster(recorder.world, plan.cluster)
  const firstBackup = Promise.withResolvers<Attempt<'backup'> | undefined>()
  const scene: FaultScene = {
    branches,
    plan,
    cluster,
    recorder,
    observer,
    firstBackup: firstBackup.promise,
    openCalls: new Set(),
    workersKilled: new AbortController(),
    repair: new AbortController(),
  }
  const audit = new Audit(scene)
  const faults = new FaultRunner(scene, branches)
  const overdue: Violation[] = []
  const findings: string[] = []
  try {
    await prepare(scene, audit)
    const meeting = plan.programs.length > 0 ? await Meeting.start(cluster, plan.programs as ProgramName[]) : undefined
    const calls = startCalls(scene, branches, firstBackup.resolve)
    await Promise.all([faults.start(plan.faults), sleep(plan.calls.at(-1)?.atMs)])
    await faults.end()
    await awaitCalls(recorder, calls)
    const broken = faults.struck.find(({ fault }) => fault.kind === 'brokenLink')
    if (broken !== undefined) await sleep(broken.beganMs + NOTICED_MS - recorder.nowMs)
    await audit.finishErasures()
    await audit.lookAtAll()
    if (plan.idleMs > 0) await idle(recorder.world, plan.idleMs)
    await audit.drain()
    scene.repair.abort()
    await audit.lookAtEachNode()
    observer.compareStates()
    findings.push(...(await findingsBesideTheModel(cluster, faults.struck, meeting)))
  } catch (error) {
    if (!(error instanceof Overdue)) throw error
    overdue.push(error.violation)
  }
  return { violations: [...recorder.histories.flatMap(violationsOf), ...overdue], findings, struck: faults.struck }
}

/** Lets days pass, by suspending all machines: their heartbeats alone would take hours to simulate. */
async function idle(world: SimulatedWorld, idleMs: number): Promise<void> {
  world.log(`${idleMs} ms pass`)
  world.suspendedMs += idleMs
  await sleep(RETAINED_MS)
}

/** Only a node whose files were harmed may have rebuilt a replica. The table's programs have further checks. */
async function findingsBesideTheModel(
  { nodes }: TestCluster,
  struck: readonly Struck[],
  meeting: Meeting | undefined,
): Promise<string[]> {
  const harmed = struck.flatMap(({ fault }) =>
    fault.kind === 'olderFolder' || fault.kind === 'damagedLastWrite' ? nodes[fault.node - 1]! : [],
  )
  const rebuilt = nodes.find(node => setAside(node) && !harmed.includes(node))
  if (rebuilt !== undefined) return [`node ${rebuilt.node} has rebuilt an intact replica`]
  for (const node of harmed) meeting?.stage.harmed.add(node)
  return meeting === undefined ? [] : violationsIn(await meeting.judge())
}

function startDrawnCluster(world: SimulatedWorld, plan: ClusterPlan): Promise<TestCluster> {
  const { nodes, secure, settings, isGrown, latencyUs, lossRate, hosts } = plan
  Object.assign(world.links, { latencyUs, lossRate })
  for (const [at, host] of hosts.entries()) Object.assign(world.host(nodeHost(at + 1)), host)
  return startCluster({
    nodes,
    secure,
    settings,
    kafka: true,
    validDays: VALID_DAYS,
    ...(isGrown && { processes: GrowingCluster }),
  })
}

/** Creates the topics, grows the cluster, and copies the folder that a fault will put back. */
async function prepare(scene: FaultScene, audit: Audit): Promise<void> {
  const { plan, cluster } = scene
  const older = plan.faults.find(fault => fault.kind === 'olderFolder')
  const copy = async (): Promise<void> => {
    scene.putBack = await copyFolder(cluster.nodes[older!.node - 1]!)
  }
  await audit.createTopics()
  if (older?.isBeforeGrowth) await audit.appendToAll().then(copy)
  for (const node of plan.cluster.isGrown ? cluster.nodes.slice(1) : []) {
    await millrace(cluster, 'init', '--join', cluster.urls[0]!, '--config', node.layout.configFile)
    await node.start()
    await millrace(cluster, 'cluster', 'add-node', `${node.node}`)
  }
  if (older === undefined) return
  if (!older.isBeforeGrowth) await copy()
  // One write does not show that a copy is old: the copy may have been in doubt about its last mark.
  for (const waitMs of [WITNESSED_MS / 2, WITNESSED_MS]) await audit.appendToAll().then(() => sleep(waitMs))
}

/** @returns the end of all calls */
async function startCalls(
  scene: FaultScene,
  branches: Branches,
  backedUp: (backup: Attempt<'backup'> | undefined) => void,
): Promise<void> {
  const { plan } = scene
  const callers = plan.callers.map((caller, at) => new Caller(scene, at, caller))
  const ends = new Map<number, Promise<Attempt | undefined>>()
  const start = async (call: Call): Promise<Attempt | undefined> => {
    await sleep(call.atMs)
    if (call.during !== undefined && !(await branches.waited(call.during))) return undefined
    const before = await ends.get(call.after ?? 0)
    if (call.isRepeat && before?.outcome === 'ok') return before
    if (call.isRepeat) await sleep(REPEAT_MS)
    const attempt = await callers[call.caller]!.perform(call)
    if (attempt.answer.cut !== undefined) backedUp(attempt as Attempt<'backup'>)
    return attempt
  }
  for (const call of plan.calls) ends.set(call.id, start(call))
  await Promise.all(plan.calls.flatMap(({ id, operation }) => (operation.op === 'backup' ? [ends.get(id)] : [])))
  backedUp(undefined)
  await Promise.all(ends.values())
}

async function awaitCalls({ attempts }: Recorder, calls: Promise<void>): Promise<void> {
  await inTime(async () => {
    if (await Promise.race([calls.then(() => true), sleep(1_000)])) return undefined
    const open = attempts.find(({ endedMs }) => !Number.isFinite(endedMs))
    return violation('available', `${open && requestText(open.request)} has not ended`, open?.id)
  })
}
