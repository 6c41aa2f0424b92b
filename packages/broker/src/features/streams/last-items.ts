/** Finds where a read of a stream's last N chunks or JSON messages begins. */
import type { StreamView } from '@millrace/topics'
import type { StepRouter } from './step-router.ts'
import { partsOf, siblingOf } from './stream-pages.ts'
import { offsetIn } from './stream-timelines.ts'
import type { LastItems, StreamRef } from './streams.ts'

/**
 * Walks back `count` chunks or JSON messages from a stream's end, yielding between calls to the leader. Stops early at
 * the beginning of the stream or at the log start.
 */
export async function* findLastItems(
  router: StepRouter,
  stream: StreamRef,
  view: StreamView,
  count: number,
): AsyncGenerator<void, LastItems> {
  let left = count
  for (let { generation } = view.state; ; generation--) {
    const isOwn = generation === view.state.generation
    const { name, id, created, end } = isOwn ? { ...view.state, name: stream.name } : partsOf(stream, view)[generation]!
    const owner = siblingOf(stream, name)
    let reached = end
    while (left > 0 && reached > created) {
      if (reached < end || !isOwn) yield
      const walked = await router.run(owner, { type: 'back', created, end: reached, items: left })
      if (walked.reached === reached) break
      reached = walked.reached!
      left -= walked.items!
    }
    if (left <= 0 || reached > created || generation === 0 || view.origin === undefined)
      return { start: offsetIn(owner, { generation, id }, reached), skipped: Math.max(0, -left) }
  }
}
