/** Passes a client's renewal on to the leaders of its partitions. A partition without a leader delays no other. */

import type { StreamService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { within } from '../../base/support/timing.ts'
import type { Handler } from '../../core/cluster/node-call.ts'
import { leadership } from './stream-service.ts'

/** Renewals that take longer go on after the answer. */
const ANSWER_MS = 500

/** @throws MillraceError as `Streams.find`; if no partition confirms, its error or NO_LEADER, so that the client tries another node */
export const renewLeases: Handler<typeof StreamService.method.renewLeases> = async (context, request, { access }) => {
  const { ids, partitions } = request
  if (ids.length !== partitions.length)
    throw new MillraceError('INVALID_ARGUMENT', `partitions: ${partitions.length} items for ${ids.length} ids`)
  const { streams } = context.features
  const stream = await streams.find(request.topic, request.stream)
  const { topic } = stream
  const answers: (readonly number[])[] = []
  const errors: unknown[] = []
  const renewals = Array.from(
    Map.groupBy(ids, (_, at) => Math.min(partitions[at]!, topic.partitions.length)),
    async ([partition, some]) => {
      // A deleted topic of this name may have had more partitions.
      answers.push(partition < topic.partitions.length ? await streams.renew(topic, partition, some) : some)
    },
  )
  await within(ANSWER_MS, Promise.all(renewals.map(renewal => renewal.catch(error => errors.push(error)))))
  // Errors of single partitions are left to the next renewal, but a defect is not hidden.
  for (const error of errors) if (answers.length === 0 || !(error instanceof MillraceError)) throw error
  if (answers.length === 0 && ids.length > 0)
    throw new MillraceError('NO_LEADER', `no partition of ${topic.name} has confirmed the renewal in ${ANSWER_MS} ms`)
  return { ended: answers.flat(), ...leadership(context, stream, access) }
}
