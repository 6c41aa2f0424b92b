/** A cluster of one node of the built program, a client of it, and what Linux says about the node's process. */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { bytes, type Client, connect, type Topic } from '@millrace/client'
import { configureCluster, type NodeProcess, type TemporaryFolder, temporaryFolder } from '@millrace/testkit'
import { builtCli } from '../built-program.ts'
import { cpuMsOf } from '../peers/process-figures.ts'
import { residentBytes } from '../resident-memory.ts'

export const TIMEOUT_MS = 120_000
const SETTINGS = { 'limits.readStreamsMax': 20_000 }
/** The node is quiet when it uses at most a tenth of a core for this time. */
const QUIET_MS = 200
/** Many readers keep it above that. */
const QUIET_WAITS_MAX = 15

export class MeasuredNode implements AsyncDisposable {
  readonly process: NodeProcess
  readonly client: Client
  /** Aborts when the benchmark is interrupted. */
  readonly signal: AbortSignal
  readonly #folder: TemporaryFolder

  private constructor(process: NodeProcess, folder: TemporaryFolder, signal: AbortSignal) {
    this.process = process
    this.client = connect(process.url, { appendTimeoutMs: TIMEOUT_MS, attemptTimeoutMs: TIMEOUT_MS })
    this.signal = signal
    this.#folder = folder
  }

  static async start(signal: AbortSignal): Promise<MeasuredNode> {
    const { LocalCluster: processes } = await builtCli()
    const folder = temporaryFolder('keys')
    let node: MeasuredNode | undefined
    try {
      const cluster = await configureCluster({
        nodes: 1,
        dir: folder.path,
        settings: SETTINGS,
        secure: false,
        processes,
      })
      node = new MeasuredNode(cluster.nodes[0]!, folder, signal)
      await cluster.found()
      await cluster.start(signal)
      return node
    } catch (error) {
      await node?.[Symbol.asyncDispose]()
      folder[Symbol.dispose]()
      throw error
    }
  }

  /** Creates a topic of one partition. */
  async createTopic(name: string, keys: boolean): Promise<Topic<Uint8Array>> {
    await this.client.topics.create(name, { partitions: 1, keys })
    return this.client.topic(name, { value: bytes })
  }

  /** Processor time of the running process since its start. */
  get cpuMs(): number {
    return cpuMsOf([this.process.pid])
  }

  get residentBytes(): number {
    return residentBytes(this.process.pid)
  }

  /** Bytes of the files in a folder of the node's data folder. */
  folderBytes(name: string): number {
    const entries = readdirSync(join(this.process.layout.dataDir, name), { recursive: true, withFileTypes: true })
    const files = entries.filter(entry => entry.isFile()).map(entry => join(entry.parentPath, entry.name))
    return files.reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0)
  }

  /** The node's processor time for each of `count` things that `work` does, in µs, with what it leaves for later. */
  async microsecondsEach(count: number, work: () => Promise<void>): Promise<number> {
    const beforeMs = await this.quiet()
    await work()
    return (1_000 * ((await this.quiet()) - beforeMs)) / count
  }

  /** Waits for work in the background, such as merges of tables. @returns `cpuMs` when it had ended */
  async quiet(): Promise<number> {
    for (let waits = 1; ; waits++) {
      const beforeMs = this.cpuMs
      await sleep(QUIET_MS, undefined, { signal: this.signal })
      if (this.cpuMs - beforeMs <= QUIET_MS / 10 || waits === QUIET_WAITS_MAX) return this.cpuMs
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.client.close()
    } finally {
      await this.process.crash()
      this.#folder[Symbol.dispose]()
    }
  }
}
