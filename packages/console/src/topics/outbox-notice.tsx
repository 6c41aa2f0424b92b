/** Warns when results are stuck in a topic's outboxes. */
import type { VNode } from 'preact'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import { counted, duration, named } from '../base/quantities.ts'
import { nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'

/**
 * Age at which an outbox counts as stuck. A transfer takes milliseconds, and an election in its target a few seconds.
 */
const STUCK_MS = 5_000

export function OutboxNotice({ topic }: { readonly topic: string }): VNode | null {
  // Ignore errors: leaderless partitions are reported elsewhere, and older nodes have no outboxes.
  const { data } = usePoll(signal => call('ResultService', 'describeOutbox', { topic }, signal), topic, 5_000)
  const stuck = (data?.targets ?? [])
    .filter(({ oldestTime }) => nowMs() - Number(oldestTime) >= STUCK_MS)
    .sort((a, b) => Number(a.oldestTime) - Number(b.oldestTime))
  if (stuck.length === 0) return null
  return (
    <section class="sheet" aria-label="Results that wait">
      <ul class="troubles">
        {[...Map.groupBy(stuck, target => target.topic)].map(([name, targets]) => {
          const records = targets.reduce((sum, target) => sum + Number(target.records), 0)
          const partitions = [...new Set(targets.map(({ partition }) => partition))].sort((a, b) => a - b)
          const error = targets.find(target => target.error !== '')?.error
          return (
            <li key={name}>
              <span class="dot b" aria-hidden="true">
                !
              </span>
              <p>
                The forwarding queue is stuck: {counted(records, 'result')} for{' '}
                <a href={link(['topics', name, 'partitions'])}>{name}</a>, {named('partition', partitions)}, the oldest
                for {duration(nowMs() - Number(targets[0]!.oldestTime))}. {error && <span class="soft">{error}</span>}
              </p>
            </li>
          )
        })}
      </ul>
    </section>
  )
}
