/** Extends a live read of a whole topic to partitions that are added later. */

import { MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import type { TopicInfo, Topics } from '@millrace/topics'
import { type MergedEvent, mergeReads, mergeSources } from './merged-read.ts'
import type { OpenRead } from './read-event.ts'

const INTERVAL_MS = 2_000

/**
 * Polls for new partitions and yields their records from the start. Ends when the signal fires or the topic is deleted.
 *
 * @param open opens a read at the start of an added partition
 */
export async function* addedRecords(
  topics: Pick<Topics, 'describe'>,
  topic: TopicInfo,
  open: (partition: number) => Promise<OpenRead>,
  signal: AbortSignal,
): AsyncGenerator<MergedEvent> {
  while (!signal.aborted) {
    await sleep(INTERVAL_MS, signal)
    const now = currentTopic(topics, topic)
    if (signal.aborted || now === undefined) return
    const added = now.partitions.slice(topic.partitions.length)
    if (added.length === 0) continue
    const reads = await Promise.all(added.map(({ partition }) => open(partition)))
    yield* mergeEvents([mergeReads(reads), addedRecords(topics, now, open, signal)])
    return
  }
}

/**
 * Merges iterators of read events.
 * @throws the error of the first iterator that fails
 */
export async function* mergeEvents(sources: readonly AsyncIterator<MergedEvent>[]): AsyncGenerator<MergedEvent> {
  for await (const arrival of mergeSources(sources)) {
    if (arrival.type === 'failed') throw arrival.error
    if (arrival.type === 'item') yield arrival.item
  }
}

/** The topic's current state, or undefined if it was deleted. The partition reads report the deletion. */
function currentTopic(topics: Pick<Topics, 'describe'>, { name, id }: TopicInfo): TopicInfo | undefined {
  try {
    const found = topics.describe(name)
    return found.id === id ? found : undefined
  } catch (error) {
    if (error instanceof MillraceError && error.code === 'UNKNOWN_TOPIC') return undefined
    throw error
  }
}
