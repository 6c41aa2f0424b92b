/** Three nodes and a client of one installed package. */
import { execFileSync, spawn } from 'node:child_process'
import { addAbortListener, once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { temporaryFolder } from '@millrace/testkit'
import { AskedProcess } from '../catch-up/asked-process.ts'
import { cpuMsOf, forgetPeaks, peakRssBytes } from '../peers/process-figures.ts'
import type { ClientRequest, ClientSetup, TurnResult } from './client-process.ts'
import type { Turn } from './comparison.ts'

const START_MS_MAX = 60_000
const POLL_MS = 200

export class Contender {
  /** The process ids of the nodes. */
  readonly nodes: readonly number[]
  readonly #client: AskedProcess

  private constructor(nodes: readonly number[], client: AskedProcess) {
    this.nodes = nodes
    this.#client = client
  }

  /**
   * @param folder has `node_modules/millrace`
   * @param port the first port of `millrace dev`
   * @param stack ends the processes, and removes their data
   */
  static async start(
    folder: string,
    port: number,
    stack: AsyncDisposableStack,
    signal: AbortSignal,
  ): Promise<Contender> {
    const data = stack.use(temporaryFolder('against'))
    const program = join(folder, 'node_modules/millrace/program/main.js')
    const args = [program, 'dev', '--port', String(port), '--dir', data.path]
    const dev = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] })
    const exited = once(dev, 'exit')
    stack.defer(async () => {
      dev.kill()
      await exited
    })
    const url = `http://127.0.0.1:${port}`
    const deadlineMs = performance.now() + START_MS_MAX
    while (!(await hasDemoTopic(url))) {
      if ((dev.exitCode ?? dev.signalCode) !== null || performance.now() > deadlineMs)
        throw new Error(`the nodes in ${folder} do not start`)
      await sleep(POLL_MS, undefined, { signal })
    }
    const nodes = execFileSync('pgrep', ['-P', String(dev.pid)], { encoding: 'utf8' })
      .trim()
      .split('\n')
      .map(Number)
    const script = new URL('client-process.ts', import.meta.url).href
    const client = await AskedProcess.start(script, { folder, url } satisfies ClientSetup, 'the client')
    stack.defer(() => client.kill())
    // The end of the client rejects the request that the benchmark waits for.
    stack.use(addAbortListener(signal, () => void client.kill()))
    return new Contender(nodes, client)
  }

  ask(request: ClientRequest): Promise<unknown> {
    return this.#client.ask(request)
  }

  async turn(workload: string): Promise<Turn> {
    forgetPeaks(this.nodes)
    const serversMs = cpuMsOf(this.nodes)
    const clientMs = cpuMsOf([this.#client.pid])
    const { records, ms } = (await this.ask({ workload, step: 'turn' })) as TurnResult
    return {
      recordsPerSecond: (records * 1_000) / ms,
      serversUs: ((cpuMsOf(this.nodes) - serversMs) * 1_000) / records,
      clientUs: ((cpuMsOf([this.#client.pid]) - clientMs) * 1_000) / records,
      peakMib: Math.max(...this.nodes.map(pid => peakRssBytes(pid) ?? 0)) / 1_048_576,
    }
  }
}

/** `millrace dev` creates this topic once its nodes are ready. */
function hasDemoTopic(url: string): Promise<boolean> {
  return fetch(`${url}/v1/topics/demo`).then(
    ({ ok }) => ok,
    () => false,
  )
}
