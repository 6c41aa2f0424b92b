/** `millrace cluster status --wait`: for scripts that start nodes, or restart one after the other. */

import { MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import type { ClusterTarget } from '../cluster/cluster-target.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { type ClusterStatus, clusterStatus } from './cluster-status.ts'

const POLL_MS = 500
/** Minimum time between progress notes, since some problem texts contain ever-changing numbers. */
const NOTE_EVERY_MS = 5_000

/**
 * Polls until the cluster has no problems, and prints the remaining ones meanwhile.
 *
 * @returns the last status, which has problems after a timeout
 * @throws MillraceError immediately if it is not retryable, such as for a wrong token; otherwise at the timeout
 */
export async function settledStatus(target: ClusterTarget, terminal: Terminal, waitMs: number): Promise<ClusterStatus> {
  const deadline = performance.now() + waitMs
  let noted = Number.NEGATIVE_INFINITY
  let shown = ''
  for (;;) {
    const found = await clusterStatus(target).catch((error: unknown) => {
      if (error instanceof MillraceError && error.retryable) return error
      throw error
    })
    const isError = found instanceof MillraceError
    if (!isError && found.problems.length === 0) return found
    const now = performance.now()
    if (now > deadline) {
      if (isError) throw found
      return found
    }
    const text = isError ? found.message : summaryOf(found.problems)
    if (text !== shown && now > noted + NOTE_EVERY_MS) {
      terminal.note(`waiting: ${text}`)
      shown = text
      noted = now
    }
    await sleep(POLL_MS)
  }
}

function summaryOf([first = '', ...more]: readonly string[]): string {
  return more.length === 0 ? first : `${first}, and ${more.length} more`
}
