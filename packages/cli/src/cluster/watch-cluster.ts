/** Polls the progress of a background change to the cluster. */

import { ClusterService, type DescribeMembersResponse, type NodeStatusResponse } from '@millrace/proto'
import { sleep } from '@millrace/record/real-timers'
import type { Terminal } from '../terminal/terminal.ts'
import type { NodeReport } from './cluster-summary.ts'
import type { ClusterTarget } from './cluster-target.ts'
import { ask } from './node-api.ts'
import { reportsOf } from './node-reports.ts'

const POLL_MS = 500

/**
 * Prints progress until `describe` returns undefined.
 *
 * @param describe receives the desired membership, the statuses of the nodes that responded, and a report on every node
 */
export async function watchCluster(
  target: ClusterTarget,
  terminal: Terminal,
  describe: (
    members: DescribeMembersResponse,
    statuses: readonly NodeStatusResponse[],
    reports: readonly NodeReport[],
  ) => string | undefined,
): Promise<void> {
  let shown = ''
  for (;;) {
    const members = await ask(target, ClusterService.method.describeMembers, {})
    const reports = await reportsOf(target)
    const statuses = reports.flatMap(({ status }) => status ?? [])
    const text = describe(members, statuses, reports)
    if (text === undefined) return
    if (text !== shown) terminal.note(text)
    shown = text
    await sleep(POLL_MS)
  }
}

/** Adds to a line of progress what the change may be waiting for. */
export function withReason(progress: string, reason: string | undefined): string {
  return reason === undefined ? progress : `${progress} (${reason})`
}
