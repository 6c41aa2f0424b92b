/** How each kind of fault begins and ends. */
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Host, PowerCut } from '../../../../packages/testkit/src/world/index.ts'
import { type NodeProcess, waitFor } from '../../../end-to-end/base/testkit.ts'
import { damageLastWrites } from '../../table/base/folders.ts'
import { VALID_DAYS } from '../../table/base/stage.ts'
import type { Attempt } from '../base/history.ts'
import { type FaultKind, type FaultOf, nodeHost } from '../base/plan.ts'
import { backupFolder, millrace, unreadiness } from '../callers/commands.ts'
import type { Scene } from '../callers/driver.ts'
import { nodeOf, type Observer } from './observer.ts'

export interface FaultScene extends Scene {
  readonly observer: Observer
  /** Resolves with the first backup that succeeds, or with undefined when all have failed. */
  readonly firstBackup: Promise<Attempt<'backup'> | undefined>
  /** Puts back the copy that was made for the fault `olderFolder`. */
  putBack?: (() => void) | undefined
  /** Ends the fault `brokenLink`. */
  readonly repair: AbortController
}

type Actions = { readonly [K in Exclude<FaultKind, 'branch'>]: (fault: FaultOf<K>, scene: FaultScene) => Promise<void> }

/** Longer than any other fault. */
const OPERATOR_MS = 180_000
/** A power cut spares what was written before this time began. */
const UNFLUSHED_MS = 300
const BUSY_FLUSH_US = 30_000
/** A broken link is cut again before its last cut has ended. */
const RENEW_MS = 1_000
/** The other nodes call one that has started within this time. */
const CALLED_MS = 4_000

function nodesOf({ cluster }: Scene, numbers: readonly number[]): NodeProcess[] {
  return numbers.map(node => cluster.nodes[node - 1]!)
}

function hostOf({ recorder }: Scene, node: number): Host {
  return recorder.world.host(nodeHost(node))
}

/** Gives a host other properties for a while. */
async function change(
  scene: FaultScene,
  { node, forMs }: { node: number; forMs: number },
  changes: Partial<Host>,
): Promise<void> {
  const host = hostOf(scene, node)
  const usual: Partial<Host> = { skewMs: 0, freeBytes: 64 * 2 ** 30, ...scene.plan.cluster.hosts[node - 1] }
  Object.assign(host, changes)
  await sleep(forMs)
  for (const name of Object.keys(changes)) Reflect.set(host, name, Reflect.get(usual, name))
}

/** Ends nodes, and starts them again. */
async function restart(
  scene: Scene,
  numbers: readonly number[],
  forMs: number,
  end: (node: NodeProcess) => Promise<unknown>,
): Promise<void> {
  await Promise.all(
    nodesOf(scene, numbers).map(async node => {
      await end(node)
      await sleep(forMs)
      await node.start()
    }),
  )
}

/** Repeats a step, as an operator does while the cluster has trouble. */
function insist(what: string, attempt: () => Promise<unknown>): Promise<unknown> {
  return waitFor(() => attempt().then(() => true), { what, timeoutMs: OPERATOR_MS, everyMs: 1_000 })
}

function insistOn({ cluster }: Scene, ...args: readonly string[]): Promise<unknown> {
  return insist(args.join(' '), () => millrace(cluster, ...args))
}

export const FAULT_ACTIONS: Actions = {
  kill: ({ nodes, forMs }, scene) => restart(scene, nodes, forMs, node => node.crash()),
  stop: ({ nodes, forMs }, scene) => restart(scene, nodes, forMs, node => node.stop(OPERATOR_MS)),
  async suspend({ nodes, forMs }, scene) {
    for (const node of nodesOf(scene, nodes)) node.kill('SIGSTOP')
    await sleep(forMs)
    for (const node of nodesOf(scene, nodes)) node.kill('SIGCONT')
  },
  powerCut: ({ nodes, forMs }, scene) =>
    restart(scene, nodes, forMs, async node => {
      const host = hostOf(scene, node.node)
      // LMDB flushes each transaction before it returns.
      const cut = new PowerCut(
        node.layout.dataDir,
        'state',
        scene.recorder.world.stream(`power cut ${Date.now()} ${node.node}`),
      )
      host.powerCut = cut
      await change(scene, { node: node.node, forMs: UNFLUSHED_MS }, { flushUs: BUSY_FLUSH_US })
      await node.crash()
      host.powerCut = undefined
      await cut.restore()
    }),
  async link({ how, links, forMs }, { recorder: { world } }) {
    for (const [from, to] of links)
      world.links[how === 'stall' ? 'cut' : 'lose'](world.host(from), world.host(to), forMs)
    await sleep(forMs)
  },
  async lossy({ side, rate, silenceMs, forMs }, { recorder: { world } }) {
    const { links } = world
    const random = world.stream(`lossy ${world.nowUs}`)
    const passage = links.passage.bind(links)
    const endUs = world.nowUs + forMs * 1_000
    links.passage = (from, to, sentUs) => {
      const isBetweenNodes = nodeOf(from) !== undefined && nodeOf(to) !== undefined
      const isOnSide = { peers: isBetweenNodes, callers: !isBetweenNodes, all: true }[side]
      const isLost = sentUs < endUs && isOnSide && random.chance(rate)
      return isLost ? { arrivalUs: sentUs + silenceMs * 1_000, breaks: true } : passage(from, to, sentUs)
    }
    await sleep(forMs + silenceMs)
  },
  async brokenLink({ nodes }, scene) {
    const [a, b] = nodes.map(node => hostOf(scene, node))
    const renew = (): void => {
      scene.recorder.world.links.lose(a!, b!, 5 * RENEW_MS)
      scene.recorder.world.links.lose(b!, a!, 5 * RENEW_MS)
    }
    const timer = setInterval(renew, RENEW_MS)
    scene.repair.signal.addEventListener('abort', () => clearInterval(timer))
    renew()
  },
  slowDisk: (fault, scene) => change(scene, fault, { flushUs: 500_000 }),
  slowProcessor: (fault, scene) => change(scene, fault, { eventUs: 5_000 }),
  // That is below the reserve, and enough for what a node writes there.
  fullDisk: (fault, scene) => change(scene, fault, { freeBytes: 128 * 2 ** 20 }),
  skew: (fault, scene) => change(scene, fault, { skewMs: fault.skewMs }),
  async drain({ node, forMs }, scene) {
    if (scene.cluster.nodes.length === 1) return
    await insistOn(scene, 'cluster', 'drain-node', `${node}`, '--no-wait')
    await sleep(forMs)
    await insistOn(scene, 'cluster', 'drain-node', `${node}`, '--undo')
  },
  async olderFolder({ node, forMs, isBeforeGrowth }, scene) {
    const { links } = scene.recorder.world
    // A lost packet could delay the call of a witness beyond the time for which the node waits.
    if (isBeforeGrowth) links.lossRate = 0
    if (isBeforeGrowth) await scene.cluster.processes.ready()
    await restart(scene, [node], forMs, each => each.crash().then(scene.putBack))
    if (isBeforeGrowth) await sleep(CALLED_MS)
  },
  damagedLastWrite: ({ node, forMs }, scene) =>
    restart(scene, [node], forMs, each => each.crash().then(() => damageLastWrites(each))),
  async lostFolder({ node, forMs }, scene) {
    await restart(scene, [node], forMs, async each => {
      await each.crash()
      rmSync(each.layout.dataDir, { recursive: true })
      const member = scene.cluster.nodes.find(other => other !== each)!
      await insistOn(scene, 'init', '--join', member.url, '--config', each.layout.configFile)
    })
    // An attempt without an answer may have let the node join, and the command is refused from then on.
    const { adminUrl } = scene.cluster.nodes[node - 1]!.layout
    const replace = (): Promise<unknown> => millrace(scene.cluster, 'cluster', 'replace-node', `${node}`, '--no-wait')
    await insist('replace-node', async () => (await unreadiness(scene.cluster, adminUrl)) && replace())
  },
  async restore(_, scene) {
    const { cluster, recorder, observer } = scene
    const backup = await scene.firstBackup
    if (backup === undefined) return
    await cluster.processes.crash()
    scene.workersKilled.abort()
    scene.workersKilled = new AbortController()
    recorder.restore(backup)
    observer.restored(backup.answer.cut!.get(0)!)
    const folder = backupFolder(cluster, backup.id)
    await millrace(cluster, 'backup', 'verify', folder)
    let clusterId: string | undefined
    for (const { layout } of cluster.nodes) {
      rmSync(layout.dataDir, { recursive: true })
      const flags = clusterId === undefined ? [] : ['--cluster-id', clusterId]
      clusterId = JSON.parse(
        await millrace(cluster, 'backup', 'restore', folder, '--config', layout.configFile, '--json', ...flags),
      ).clusterId
    }
    await cluster.certify(clusterId!, VALID_DAYS)
    await cluster.processes.start()
  },
}
