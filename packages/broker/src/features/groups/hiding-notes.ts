/**
 * Access control for handlers' progress notes. A note may quote its record, so only callers that may read records see
 * it. The percentage is visible to all who may see the consumer group.
 */
import { create, type DescMethodUnary } from '@bufbuild/protobuf'
import { type OpenRecord, Permission } from '@millrace/proto'
import type { Row } from '../../core/calls/row.ts'
import type { AnswerOf } from '../../core/cluster/call-options.ts'

/**
 * Below this feature level, some nodes may not know that handlers' progress notes need the read permission, and would
 * pass them to any caller.
 */
const NOTES_LEVEL = 12

/**
 * Wraps a method to strip progress notes for unauthorised callers. This runs on the receiving node, because the leader
 * sees only that node as its caller.
 *
 * @param recordsOf selects the records of a response that may have a progress report
 */
export function hidingNotes<M extends DescMethodUnary>(
  row: Row<M>,
  recordsOf: (answer: AnswerOf<M>) => readonly (OpenRecord | undefined)[],
): Row<M> {
  return {
    ...row,
    run: async (context, request, call) => {
      const answer = create(row.method.output, await row.run(context, request, call)) as AnswerOf<M>
      const reports = recordsOf(answer).flatMap(record => record?.report ?? [])
      if (reports.length === 0) return answer
      const { topic, group } = request as { readonly topic?: string; readonly group?: string }
      const { access } = call
      const maySee =
        access === undefined || access.may(Permission.READ, topic) || access.may(Permission.CONSUME, topic, group)
      if (!maySee || context.topics.level.current < NOTES_LEVEL) for (const report of reports) report.note = ''
      return answer
    },
  }
}
