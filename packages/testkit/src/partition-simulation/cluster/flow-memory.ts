/** What must hold of the bytes by which flows count against a node's memory. These sums are in no row, so no hash covers them. */
import { FlowState, type PartitionMachine } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'

/** @param other has the same rows, and was restored from them at another time */
export function checkFlowMemory(one: PartitionMachine, other: PartitionMachine): void {
  const [sums, otherSums] = [sumsOf(one), sumsOf(other)]
  invariant(sums === otherSums, 'equal flows count as equal memory', () => `${sums} and ${otherSums}`)
  const { flows } = one.results.tables
  let waitingBytes = 0
  let endedBytes = 0
  for (const [key, { length }] of flows.rows()) {
    const id = key.slice(1)
    if (flows.stateOf(id) === FlowState.WAITING) waitingBytes += length
    else {
      endedBytes += length
      invariant(flows.stored(id)!.recordSet.length === 0, 'a flow that is over keeps no last record', () => id)
    }
  }
  const isCounted = flows.bytes >= waitingBytes && flows.endedBytes >= endedBytes
  invariant(isCounted, 'flows count at least the bytes of their rows', () => sums)
}

function sumsOf({ results }: PartitionMachine): string {
  const { flows, jobs } = results.tables
  return JSON.stringify({
    waiting: flows.bytes,
    ended: flows.endedBytes,
    counts: flows.counts.bytes,
    jobs: jobs.bytes,
    groups: jobs.groupCounts,
  })
}
