/**
 * Probes the cluster while the status is `reconnecting` and no other call is retrying. Otherwise a service that gets
 * traffic only while healthy would never make the call that clears the status.
 */
import { timeLimit } from '../base/running-clock.ts'
import type { StatusBoard } from './client-status.ts'

const PROBE_MS = 2_000

/** @param ask sends a probe request, which itself updates the client status on success */
export function probeWhileUnanswered(board: StatusBoard, ask: () => Promise<unknown>): void {
  let isProbing = false
  const probe = async (): Promise<void> => {
    // Ignore a failed probe: the client status already shows the outage.
    if (board.needsAnswer) await ask().catch(() => {})
    isProbing = false
    probeLater()
  }
  const probeLater = (): void => {
    if (isProbing || !board.needsAnswer) return
    isProbing = true
    timeLimit(PROBE_MS, () => void probe(), { keepsAlive: false })
  }
  board.status$.subscribe(probeLater)
}
