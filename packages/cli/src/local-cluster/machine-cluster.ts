/** Several nodes of a cluster as processes on this machine, which are started, watched and stopped together. */

import type { MachineNode } from '@millrace/broker'
import { sleep } from '@millrace/record/real-timers'
import { type Child, describeExit, startChild } from '../process/child.ts'
import { millrace } from '../process/entry-point.ts'
import { LIFELINE_FD } from '../process/lifeline.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { BackOff } from './back-off.ts'

export interface MachineOptions {
  /** The configuration file that all nodes share, if any. */
  readonly config: string | undefined
  /** Settings from the command line. */
  readonly set: Readonly<Record<string, string>>
  /** How long a node may take to stop. */
  readonly graceMs: number
  readonly signal: AbortSignal
  /** Prints a one-line message for the user. */
  readonly report: (line: string) => void
}

/**
 * Runs the nodes until the signal aborts, and restarts any that exit, with exponential backoff.
 *
 * @throws CliError if a node has invalid settings or an uninitialised data folder
 */
export async function runMachineNodes(nodes: readonly MachineNode[], options: MachineOptions): Promise<void> {
  const failed = new AbortController()
  const signal = AbortSignal.any([options.signal, failed.signal])
  const running = nodes.map(async node => {
    try {
      await keepRunning(node, { ...options, signal })
    } catch (error) {
      failed.abort()
      throw error
    }
  })
  const ends = await Promise.allSettled(running)
  for (const end of ends) if (end.status === 'rejected') throw end.reason
}

async function keepRunning({ node, settings }: MachineNode, options: MachineOptions): Promise<void> {
  const { signal, report, graceMs } = options
  const backOff = new BackOff()
  const config = options.config === undefined ? [] : ['--config', options.config]
  const set = Object.entries({ ...options.set, ...settings }).flatMap(([name, value]) => ['--set', `${name}=${value}`])
  while (!signal.aborted) {
    const startedAt = performance.now()
    const child = await startChild({
      entry: millrace('serve', ...config, ...set, '--lifeline-fd', String(LIFELINE_FD)),
    })
    const exit = await endOf(child, signal, graceMs)
    if (signal.aborted) return
    if (exit.code === EXIT.usage) throw new CliError(`node ${node} cannot run, see above`, EXIT.usage)
    const waitMs = backOff.next(performance.now() - startedAt)
    report(`node ${node} ended with ${describeExit(exit)}; starting it again in ${waitMs / 1_000} s`)
    await sleep(waitMs, signal)
  }
}

/** Waits for a child process to exit, and stops it if the signal aborts. */
async function endOf(child: Child, signal: AbortSignal, graceMs: number): ReturnType<Child['stop']> {
  const stop = (): void => void child.stop(graceMs)
  signal.addEventListener('abort', stop, { once: true })
  if (signal.aborted) stop()
  try {
    return await child.exited
  } finally {
    signal.removeEventListener('abort', stop)
  }
}
