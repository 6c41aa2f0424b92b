/**
 * Access control for keys and for handlers' progress notes, which may quote their records. Only callers that may read
 * records see them. The percentage is visible to all who may see the consumer group.
 */
import { create, type DescMethodUnary } from '@bufbuild/protobuf'
import { type BlockedKey, type OpenRecord, Permission } from '@millrace/proto'
import type { Row } from '../../../core/calls/row.ts'
import type { AnswerOf } from '../../../core/cluster/call-options.ts'

/**
 * Below this feature level, some nodes may not know that handlers' progress notes need the read permission, and would
 * pass them to any caller.
 */
const NOTES_LEVEL = 12

/**
 * Wraps a method to strip keys and notes for unauthorised callers. This runs on the receiving node, because the leader
 * sees only that node as its caller.
 *
 * @param itemsOf selects the items of a response that may have a key or a progress report
 */
export function hidingTexts<M extends DescMethodUnary>(
  row: Row<M>,
  itemsOf: (answer: AnswerOf<M>) => readonly (OpenRecord | BlockedKey | undefined)[],
): Row<M> {
  return {
    ...row,
    run: async (context, request, call) => {
      const { topic, group, after } = request as Partial<Record<'topic' | 'group' | 'after', string>>
      const may = (permission: Permission): boolean => call.access?.may(permission, topic, group) !== false
      const maySee = call.access?.may(Permission.READ, topic) !== false || may(Permission.CONSUME)
      // An id confirms a guess of its key, and so does a page that begins after one. A manager needs it to resume the key.
      const maySeeIds = maySee || may(Permission.MANAGE)
      if (after && !maySeeIds) call.access?.require(Permission.READ, topic)
      const answer = create(row.method.output, await row.run(context, request, call)) as AnswerOf<M>
      for (const item of itemsOf(answer)) {
        if (item === undefined) continue
        if (!maySee) delete item.key
        if ('reason' in item) item.id = maySeeIds ? item.id : ''
        else if (item.report !== undefined && (!maySee || context.topics.level.current < NOTES_LEVEL))
          item.report.note = ''
      }
      return answer
    },
  }
}
