/**
 * `millrace dev`: runs a cluster of node processes on loopback, in the foreground. The steps are: lock the folder,
 * check ports, found, start, create the demo topic, supervise, stop. No node is left running, even after an error.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { sleep } from '@millrace/record/real-timers'
import { createTopic } from '../cluster/topic-api.ts'
import { LocalCluster } from '../local-cluster/local-cluster.ts'
import { NODES_MAX, type NodePorts, portsFrom } from '../local-cluster/node-layout.ts'
import { supervise } from '../local-cluster/supervisor.ts'
import { commandName } from '../process/command-name.ts'
import { takenPorts } from '../process/ports.ts'
import { stopSignal } from '../process/stop-signal.ts'
import { waitFor } from '../process/wait-for.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { printBanner } from './banner.ts'
import { type DevFolder, openDevFolder } from './dev-folder.ts'
import { devSecurity } from './dev-security.ts'
import { followCluster } from './live-line.ts'

export interface DevOptions {
  readonly dir: string
  readonly port: number
  /** First Kafka port. Defaults to `port` + 30. */
  readonly kafkaPort: number | undefined
  readonly nodes: number
  /** Whether `--nodes` was given explicitly. If so, an existing cluster of another size is an error. */
  readonly nodesAsked: boolean
  readonly fresh: boolean
  /** Whether a new cluster gets TLS and authentication. */
  readonly auth: boolean
  /** Origins of the web pages that may call the nodes (CORS). */
  readonly allowedOrigins: readonly string[]
}

/** Time from Ctrl-C to SIGKILL, chosen so that the whole shutdown takes less than five seconds. */
const STOP_GRACE_MS = 4000
/** A short shutdown timeout: all nodes stop together, so none could take over leadership. */
const SETTINGS = { shutdownMs: '3s' } as const
const DEMO_TOPIC = 'demo'
/** How long to wait for the nodes of a killed `millrace dev` to exit and free their ports. */
const LEFT_OVER_MS = 6000

/** Runs until Ctrl-C or SIGTERM. */
export async function runDev(terminal: Terminal, options: DevOptions): Promise<void> {
  const folder = await openDevFolder(options.dir, options)
  try {
    const nodes = sizeOf(folder, options)
    const ports = portsFrom(options.port, nodes, options.kafkaPort)
    await checkPorts(ports, options, folder.marker?.running === true)
    await runCluster(terminal, folder, ports, options)
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error
    const advice = 'free some space, or choose another folder with --dir'
    throw new CliError(`the disk of ${options.dir} is full: ${advice}`, EXIT.failed, { cause: error })
  } finally {
    await folder.release()
  }
}

function sizeOf({ marker }: DevFolder, { nodes, nodesAsked, dir }: DevOptions): number {
  if (marker === undefined) return nodes
  if (nodesAsked && marker.nodes !== nodes) {
    const way = `--fresh starts over with ${nodes}, or choose another folder with --dir`
    throw new CliError(`${dir} holds a cluster of ${marker.nodes} nodes; ${way}`, EXIT.usage)
  }
  return Math.min(marker.nodes, NODES_MAX)
}

async function checkPorts(nodes: readonly NodePorts[], { port }: DevOptions, leftOver: boolean): Promise<void> {
  const wanted = nodes.flatMap(({ client, peer, admin, kafka }) => [client, peer, admin, kafka!])
  const deadline = performance.now() + (leftOver ? LEFT_OVER_MS : 0)
  let taken = await takenPorts(wanted)
  while (taken.length > 0 && performance.now() < deadline) {
    await sleep(100)
    taken = await takenPorts(wanted)
  }
  if (taken.length === 0) return
  const list = taken.toSorted((a, b) => a - b).join(', ')
  const which = taken.length === 1 ? `port ${list} is in use` : `ports ${list} are in use`
  throw new CliError(`${which}; try --port ${port + 100}`, EXIT.inUse)
}

async function runCluster(
  terminal: Terminal,
  folder: DevFolder,
  ports: readonly NodePorts[],
  { dir, allowedOrigins, auth }: DevOptions,
): Promise<void> {
  const settings = { ...SETTINGS, 'http.allowedOrigins': allowedOrigins, 'kafka.autoCreateTopics': true }
  const security = await devSecurity(folder, ports.length, auth)
  const tokenFile = join(folder.path, 'admin.token')
  const cluster = new LocalCluster({ folder: folder.path, ports, settings, ...(security && { security }) })
  using stop = stopSignal(() => void cluster.crash())
  const founded = folder.marker === undefined
  const state = { nodes: ports.length, founded: true }
  let isFounded = !founded
  try {
    cluster.configure()
    const token = founded ? await cluster.found() : undefined
    if (token !== undefined) writeFileSync(tokenFile, `${token}\n`, { mode: 0o600 })
    folder.writeMarker({ ...state, running: true })
    isFounded = true
    await cluster.start(stop.signal)
    await ensureDemoTopic(cluster, stop.signal)
    printBanner(terminal, {
      layouts: cluster.layouts,
      folder: dir,
      topic: DEMO_TOPIC,
      command: commandName(),
      founded,
      tokenFile: security && tokenFile,
    })
    const report = (line: string): void => terminal.note(`millrace: ${line}`)
    await Promise.all([
      supervise(cluster.nodes, { signal: stop.signal, report }),
      followCluster(terminal, () => cluster.summary(), stop.signal),
    ])
  } catch (error) {
    if (!stop.signal.aborted) throw error
  } finally {
    if (stop.signal.aborted && terminal.interactive) terminal.note('stopping …')
    await cluster.stop(STOP_GRACE_MS)
    if (isFounded) folder.writeMarker({ ...state, running: false })
  }
}

async function ensureDemoTopic(cluster: LocalCluster, signal: AbortSignal): Promise<void> {
  const made = { what: `topic ${DEMO_TOPIC}`, timeoutMs: 30_000, signal }
  await waitFor(() => createTopic(cluster.target, { name: DEMO_TOPIC, ifNotExists: true }), made)
  const led = { what: `leaders of ${DEMO_TOPIC}`, timeoutMs: 30_000, signal }
  await waitFor(async () => (await cluster.summary()).partitions.every(({ leader }) => leader !== 0), led)
}
