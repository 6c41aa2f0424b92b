/**
 * One node of a local cluster: a `millrace serve` child process that exits with its parent. It can be killed and
 * restarted with the same folder and ports.
 */

import { Credentials } from '@millrace/credentials'
import { isReady } from '../cluster/node-api.ts'
import { type Child, describeExit, type Exit, startChild } from '../process/child.ts'
import { millrace } from '../process/entry-point.ts'
import { LIFELINE_FD } from '../process/lifeline.ts'
import { waitFor } from '../process/wait-for.ts'
import { CliError } from '../terminal/cli-error.ts'
import type { NodeLayout } from './node-layout.ts'

/** Timeout for a node to become ready. Replaying a long log can be slow. */
const READY_TIMEOUT_MS = 60_000

export class NodeProcess {
  readonly layout: NodeLayout
  private child: Child | undefined
  private readonly credentials: Credentials

  /** @param credentials used for the readiness probe; none by default */
  constructor(layout: NodeLayout, credentials: Credentials = new Credentials()) {
    this.layout = layout
    this.credentials = credentials
  }

  get node(): number {
    return this.layout.node
  }

  /** The client URL. */
  get url(): string {
    return this.layout.clientUrl
  }

  get running(): boolean {
    return this.child?.running === true
  }

  /** Resolves when the most recently started process exits. */
  get exited(): Promise<Exit | undefined> {
    return this.child?.exited ?? Promise.resolve(undefined)
  }

  /** Id of the most recently started process; 0 before the first start. */
  get pid(): number {
    return this.child?.pid ?? 0
  }

  /** Starts the node's process, without waiting until it is ready. */
  async start(): Promise<void> {
    if (this.running) throw new Error(`node ${this.node} is running`)
    const { configFile, logFile } = this.layout
    const entry = millrace('serve', '--config', configFile, '--lifeline-fd', String(LIFELINE_FD))
    this.child = await startChild({ entry, logFile, env: withoutSettings(process.env) })
  }

  /**
   * Resolves when the node is ready.
   *
   * @throws CliError with the node's last output line if it exits instead
   */
  async ready(signal?: AbortSignal): Promise<void> {
    const { child, layout } = this
    await waitFor(() => (child?.running === true ? isReady(layout.adminUrl, this.credentials) : true), {
      what: `node ${layout.node} to serve (its log is ${layout.logFile})`,
      timeoutMs: READY_TIMEOUT_MS,
      signal,
    })
    if (child?.running !== true) throw new CliError(await this.describeEnd())
  }

  /** Sends a signal; false when the process has ended already. */
  kill(signal: NodeJS.Signals): boolean {
    return this.child?.kill(signal) ?? false
  }

  /** Sends SIGKILL, and resolves when the process has exited. */
  async crash(): Promise<void> {
    this.child?.kill('SIGKILL')
    await this.child?.exited
  }

  /** Sends SIGTERM, and SIGKILL after `graceMs`. Resolves when the process has exited. */
  async stop(graceMs: number = 10_000): Promise<Exit | undefined> {
    return await this.child?.stop(graceMs)
  }

  /** Restarts a stopped node, and waits until it is ready. */
  async restart(): Promise<void> {
    await this.start()
    await this.ready()
  }

  /** Describes in one line why the process exited. */
  async describeEnd(): Promise<string> {
    const { child } = this
    if (child === undefined) return `node ${this.node} was not started`
    const exit = await child.exited
    const words = child.lastOutputLine().replace(/^millrace: /, '')
    return `node ${this.node} ended with ${describeExit(exit)}${words === '' ? `; its log is ${child.logFile}` : `: ${words}`}`
  }
}

/** Removes the MILLRACE_* variables, which would override the generated config file. */
function withoutSettings(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith('MILLRACE_')))
}
