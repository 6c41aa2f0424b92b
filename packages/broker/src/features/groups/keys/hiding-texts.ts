/**
 * Access control for the texts that may quote a record: keys, failure reasons, and handlers' progress notes. Only callers
 * that may read records see them. Counts and percentages are visible to all who may see the consumer group.
 */
import { create, type DescMethodUnary } from '@bufbuild/protobuf'
import { type BlockedKey, type FailedRecord, type FailureReason, type OpenRecord, Permission } from '@millrace/proto'
import type { Row } from '../../../core/calls/row.ts'
import type { AnswerOf } from '../../../core/cluster/call-options.ts'

/**
 * Below this feature level, some nodes may not know that handlers' progress notes need the read permission, and would
 * pass them to any caller.
 */
const NOTES_LEVEL = 12

type Item = OpenRecord | FailedRecord | BlockedKey

/**
 * Wraps a method to strip keys, reasons and notes for unauthorised callers. This runs on the receiving node, because the
 * leader sees only that node as its caller.
 *
 * @param itemsOf selects the items of a response that may have such a text
 */
export function hidingTexts<M extends DescMethodUnary>(
  row: Row<M>,
  itemsOf: (answer: AnswerOf<M>) => readonly (Item | undefined)[],
): Row<M> {
  return {
    ...row,
    run: async (context, request, call) => {
      const { topic, group, after, error } = request as Partial<Record<'topic' | 'group' | 'after' | 'error', string>>
      const may = (permission: Permission): boolean => call.access?.may(permission, topic, group) !== false
      const maySee = call.access?.may(Permission.READ, topic) !== false || may(Permission.CONSUME)
      // An id confirms a guess of its key, and so does a page that begins after one. A manager needs it to resume the key.
      const maySeeIds = maySee || may(Permission.MANAGE)
      if (after && !maySeeIds) call.access?.require(Permission.READ, topic)
      // A filter confirms a guess of a failure reason.
      if (error && !maySee) call.access?.require(Permission.READ, topic)
      const answer = create(row.method.output, await row.run(context, request, call)) as AnswerOf<M>
      const showsNotes = maySee && context.topics.level.current >= NOTES_LEVEL
      for (const item of itemsOf(answer)) if (item !== undefined) hide(item, { maySee, maySeeIds, showsNotes })
      const { reasons } = answer as { readonly reasons?: FailureReason[] }
      if (!maySee) reasons?.splice(0)
      return answer
    },
  }
}

function hide(item: Item, shown: Readonly<Record<'maySee' | 'maySeeIds' | 'showsNotes', boolean>>): void {
  if (!shown.maySee) hideContent(item)
  if (!shown.maySeeIds && item.$typeName === 'millrace.v1alpha1.BlockedKey') item.id = ''
  if (!shown.showsNotes && item.$typeName === 'millrace.v1alpha1.OpenRecord' && item.report) item.report.note = ''
}

function hideContent(item: Item): void {
  if (item.$typeName === 'millrace.v1alpha1.FailedRecord') {
    item.error = ''
    return
  }
  delete item.key
  if (item.$typeName === 'millrace.v1alpha1.OpenRecord' && item.record) hideContent(item.record)
}
