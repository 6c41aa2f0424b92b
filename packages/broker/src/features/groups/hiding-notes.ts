/**
 * Who sees the notes of handlers. A note may quote its record, so it is shown only to callers that may see records. The
 * percentage is shown to all that may know the group.
 */
import { create, type DescMethodUnary } from '@bufbuild/protobuf'
import { type OpenRecord, Permission } from '@millrace/proto'
import type { Row } from '../../core/calls/row.ts'
import type { AnswerOf } from '../../core/cluster/node-call.ts'

/** Below it there may be nodes that do not know notes, and would pass them on to any caller. */
const NOTES_LEVEL = 12

/**
 * A method whose answer has no notes for callers that may not see them. The node that was asked decides: to the leader, the
 * caller is that node.
 *
 * @param recordsOf all records of an answer that may have a report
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
