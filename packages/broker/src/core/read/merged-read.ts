/**
 * Merges the reads of several partitions. Each partition stays in order, and partitions interleave by arrival so that a
 * busy one cannot starve the others. Buffers at most one item per partition.
 */
import { Condition } from '@millrace/record'
import type { OpenRead, ReadEvent } from './read-event.ts'

export interface MergedEvent {
  readonly partition: number
  readonly event: ReadEvent
}

/** An event of one of several merged async iterators: a value, its end, or its error. */
export type SourceEvent<T> =
  | { readonly type: 'item'; readonly source: number; readonly item: T }
  | { readonly type: 'end'; readonly source: number }
  | { readonly type: 'failed'; readonly source: number; readonly error: unknown }

/**
 * Ends when all reads have ended, and fails with the first read that fails. If the caller returns early, the reads
 * continue until the caller aborts their signal.
 */
export async function* mergeReads(reads: readonly OpenRead[]): AsyncGenerator<MergedEvent> {
  for await (const arrival of mergeSources(reads.map(read => read.events))) {
    if (arrival.type === 'failed') throw arrival.error
    if (arrival.type === 'item') yield { partition: reads[arrival.source]!.partition, event: arrival.item }
  }
}

/** Merges async iterators, tagging each event with its iterator's index. One that fails does not stop the others. */
export async function* mergeSources<T>(sources: readonly AsyncIterator<T>[]): AsyncGenerator<SourceEvent<T>> {
  const arrived: SourceEvent<T>[] = []
  const news = new Condition()
  const arrive = (arrival: SourceEvent<T>) => {
    arrived.push(arrival)
    news.notify()
  }
  const pull = (source: number) => {
    sources[source]!.next().then(
      result => arrive(result.done ? { type: 'end', source } : { type: 'item', source, item: result.value }),
      (error: unknown) => arrive({ type: 'failed', source, error }),
    )
  }
  for (const source of sources.keys()) pull(source)
  for (let open = sources.length; open > 0; ) {
    if (arrived.length === 0) await news.until(() => arrived.length > 0)
    const arrival = arrived.shift()!
    yield arrival
    if (arrival.type === 'item') pull(arrival.source)
    else open--
  }
}
