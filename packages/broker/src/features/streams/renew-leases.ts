/**
 * Renews the leases that keep a writer's streams open, by forwarding them to the partition leaders. A leaderless
 * partition does not delay the others.
 */

import type { PartitionLeases, StreamService } from '@millrace/proto'
import { decodeLeaseIds, LEASE_ID_BYTES, LIMITS, MillraceError } from '@millrace/record'
import { within } from '../../base/support/timing.ts'
import type { Handler } from '../../core/cluster/node-call.ts'
import { leadership } from './stream-service.ts'

/** How long the response waits for lease renewals. Slower ones continue in the background. */
const ANSWER_MS = 500

/**
 * @throws MillraceError the errors of `Streams.find`; if no partition has answered the lease renewal, a partition's
 * error or NO_LEADER, so that the client tries another node
 */
export const renewLeases: Handler<typeof StreamService.method.renewLeases> = async (context, request, { access }) => {
  const { partitions } = request
  checkIds(partitions)
  const { streams } = context.features
  const stream = await streams.find(request.topic, request.stream)
  const { topic } = stream
  const answers: (readonly number[])[] = []
  const errors: unknown[] = []
  const renewals = partitions.map(async ({ partition, ids }) => {
    // Report leases in a nonexistent partition as ended: they may belong to a deleted topic of this name with more
    // partitions.
    answers.push(partition < topic.partitions.length ? await streams.renew(topic, partition, ids) : decodeLeaseIds(ids))
  })
  await within(ANSWER_MS, Promise.all(renewals.map(renewal => renewal.catch(error => errors.push(error)))))
  // If any partition renewed its stream leases, ignore the others' errors: the next renewal retries them. Always
  // rethrow bugs.
  for (const error of errors) if (answers.length === 0 || !(error instanceof MillraceError)) throw error
  if (answers.length === 0 && partitions.length > 0)
    throw new MillraceError('NO_LEADER', `no partition of ${topic.name} has confirmed the renewal in ${ANSWER_MS} ms`)
  return { ended: answers.flat(), ...leadership(context, stream, access) }
}

function checkIds(partitions: readonly PartitionLeases[]): void {
  const counts = partitions.map(({ ids }) => ids.length / LEASE_ID_BYTES)
  if (counts.every(Number.isInteger) && counts.reduce((sum, count) => sum + count, 0) <= LIMITS.leasesPerCallMax) return
  const message = `ids: a call takes at most ${LIMITS.leasesPerCallMax} (leasesPerCallMax), of ${LEASE_ID_BYTES} bytes each`
  throw new MillraceError('INVALID_ARGUMENT', message)
}
