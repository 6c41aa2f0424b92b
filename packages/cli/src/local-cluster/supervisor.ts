/**
 * Supervises the nodes of `millrace dev`: reports a node that exits unexpectedly, and restarts it with exponential
 * backoff. Nothing is restarted once shutdown has begun.
 */
import { sleep } from '@millrace/record/real-timers'
import { describeError } from '../terminal/cli-error.ts'
import { BackOff } from './back-off.ts'
import type { NodeProcess } from './node-process.ts'

export interface SupervisorOptions {
  /** Ends the supervision. The caller must then stop the nodes. */
  readonly signal: AbortSignal
  /** Prints a one-line message for the user. */
  readonly report: (line: string) => void
}

/** Supervises nodes until the signal aborts. Resolves when no restart is in progress. */
export async function supervise(nodes: readonly NodeProcess[], options: SupervisorOptions): Promise<void> {
  await Promise.all(nodes.map(node => superviseNode(node, options)))
}

async function superviseNode(node: NodeProcess, { signal, report }: SupervisorOptions): Promise<void> {
  const backOff = new BackOff()
  let startedAt = performance.now()
  for (;;) {
    await ended(node, signal)
    if (signal.aborted) return
    const waitMs = backOff.next(performance.now() - startedAt)
    report(`${await node.describeEnd()}; starting it again in ${waitMs / 1000} s`)
    await sleep(waitMs, signal)
    if (signal.aborted) return
    startedAt = performance.now()
    try {
      await node.start()
      await node.ready(signal)
      report(`node ${node.node} serves again`)
    } catch (error) {
      // If the node has exited, the next iteration reports that.
      if (!signal.aborted && node.running) report(describeError(error))
    }
  }
}

/** Resolves when the process exits or the signal aborts. */
async function ended(node: NodeProcess, signal: AbortSignal): Promise<void> {
  const aborted = Promise.withResolvers<void>()
  signal.addEventListener('abort', () => aborted.resolve(), { once: true })
  if (signal.aborted) return
  await Promise.race([node.exited, aborted.promise])
}
