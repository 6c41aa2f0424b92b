/** Warnings for a successful change of a consumer group, shared by the SDK, HTTP and the command. */
import { unreadTombstoneWarnings } from './erasure-status.ts'
import type { SoughtPartition } from './gen/millrace/v1alpha1/groups_pb.ts'

type Request = Parameters<typeof unreadTombstoneWarnings>[0]

interface Answer {
  readonly unreadTombstones?: number
  readonly overtaken?: number
  readonly partitions?: readonly SoughtPartition[]
}

export function groupChangeWarnings(request: Request, answer: Answer): readonly string[] {
  const { overtaken = 0, partitions = [] } = answer
  const name = `group ${request.group} of ${request.topic}`
  const warnings = [...unreadTombstoneWarnings(request, answer)]
  if (overtaken > 0) {
    const records = overtaken === 1 ? '1 retried record' : `${overtaken} retried records`
    warnings.push(`${name} has let later jobs pass ${records}: those may have run already`)
  }
  const kept = partitions.reduce((sum, partition) => sum + partition.kept, 0n)
  if (kept > 0n) {
    const records = kept === 1n ? '1 unfinished record' : `${kept} unfinished records`
    warnings.push(`${name} keeps ${records} before that position: skip cancels such records, and drop parked ones`)
  }
  return warnings
}
