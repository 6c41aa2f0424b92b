/** Shows where a consumer group sends its dead letters, and those that have not arrived. */
import type { VNode } from 'preact'
import { link } from '../base/link.ts'
import { counted, named } from '../base/quantities.ts'
import { Sheet } from '../parts/sheet.tsx'
import type { Described } from './group-name.ts'

export function DeadLetters({ described: { group, partitions } }: { readonly described: Described }): VNode | null {
  const { topic = '', drop = false } = group!.settings?.deadLetters ?? {}
  const waiting = partitions.reduce((sum, { lettersWaiting = 0 }) => sum + lettersWaiting, 0)
  if (topic === '' && waiting === 0) return null
  const reasons = new Set(partitions.flatMap(({ lettersReason }) => lettersReason || []))
  const partitionsWith = (reason: string): number[] =>
    partitions.flatMap(({ partition, lettersReason }) => (lettersReason === reason ? partition : []))
  return (
    <Sheet title="Dead letters" note={`${counted(waiting, 'letter')} waiting`}>
      {topic !== '' && (
        <p class="head">
          <span>
            Each parked record is copied to <a href={link(['topics', topic])}>{topic}</a>, and{' '}
            {drop ? 'then dropped' : 'stays parked'}.
          </span>
        </p>
      )}
      {Array.from(reasons, reason => (
        <p key={reason} class="head bad">
          Letters of {named('partition', partitionsWith(reason))} wait: {reason}
        </p>
      ))}
    </Sheet>
  )
}
