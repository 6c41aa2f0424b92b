/**
 * Reads a stream in pages of chunks: first those that it inherits as a fork, from their streams' partitions, then its
 * own.
 */
import { MillraceError } from '@millrace/record'
import {
  foreignOffset,
  type ReadStart,
  removed,
  type StoredChunk,
  type StreamPart,
  type StreamPlace,
  type StreamView,
} from '@millrace/topics'
import { partitionOfStream } from './local-steps.ts'
import type { StepRouter } from './step-router.ts'
import { checkTimeline, isPartLost, offsetIn } from './stream-timelines.ts'
import type { StreamChunk, StreamPage, StreamRef } from './streams.ts'

/** Chunks that were all stored by one stream: the one being read, or one that it inherits from as a fork. */
export interface FoundChunks {
  readonly stream: StreamRef
  readonly view: StreamView
  readonly chunks: readonly StoredChunk[]
  /** Identifies which stream in the fork's ancestry stored the chunks, possibly the stream itself. */
  readonly of: Omit<StreamPlace, 'offset'>
  /** The stream that stored the chunks; for inherited chunks, a source of the fork. */
  readonly owner: StreamRef
  /** Stream position after the last chunk that was read. */
  readonly next: StreamPlace
}

export function siblingOf({ topic }: StreamRef, name: string): StreamRef {
  return { topic, name, partition: partitionOfStream(topic, name) }
}

/** Reads a stream's next chunks: at least one, unless `from` is the end of the stream. */
export async function findChunks(
  router: StepRouter,
  stream: StreamRef,
  from: ReadStart,
  bytesMax: number,
  isStrict = false,
): Promise<FoundChunks> {
  const own = await router.run(stream, { type: 'read', from, bytesMax, isStrict })
  const view = own.stream!
  const { generation, id, end } = view.state
  const ownChunks = (chunks: readonly StoredChunk[]): FoundChunks => {
    const next = { generation, id, offset: chunks.at(-1)?.offset ?? end }
    return { stream, view, chunks, of: view.state, owner: stream, next }
  }
  if (own.chunks !== undefined) {
    if (typeof from === 'object') checkTimeline(stream.name, stream, from)
    return ownChunks(own.chunks)
  }
  const parts = partsOf(stream, view)
  const start = placeIn(stream.name, parts, from)
  checkTimeline(stream.name, siblingOf(stream, parts[start.generation]!.name), start)
  for (let at = start.generation; at < parts.length; at++) {
    const part = parts[at]!
    const place = at === start.generation ? start : { generation: at, id: part.id, offset: part.created }
    if (place.offset === part.end) continue
    const step = { type: 'part', from: place, end: part.end, bytesMax, isStrict } as const
    const owner = siblingOf(stream, part.name)
    const { chunks = [] } = await router.run(owner, step).catch((error: unknown) => {
      throw asErrorOf(stream.name, place, error)
    })
    const next = { ...place, offset: chunks.at(-1)!.offset }
    const isAll = parts.slice(at + 1).every(later => later.end === later.created) && next.offset === part.end
    return { stream, view, chunks, of: place, owner, next: isAll ? { generation, id, offset: end } : next }
  }
  return ownChunks([])
}

/**
 * Extracts the chunk size from the error of a stream read that exceeded its strict size limit. Undefined for any other
 * error.
 */
export function neededBytesIn(error: unknown): number | undefined {
  return error instanceof MillraceError && error.code === 'RECORD_TOO_LARGE' ? Number(error.details.size) : undefined
}

/**
 * The reader of a fork may have no permission for the original stream, so errors about inherited data name the fork.
 */
function asErrorOf(fork: string, place: StreamPlace, error: unknown): unknown {
  if (!(error instanceof MillraceError) || error.details.stream === undefined) return error
  if (error.code === 'STREAM_GONE') return removed(fork, String(error.details.offset))
  return error.code === 'INVALID_ARGUMENT' ? foreignOffset(fork, place) : error
}

/**
 * The offset ranges that make up a stream: those inherited by forking, followed by its own.
 * @throws MillraceError STREAM_GONE
 */
export function partsOf(stream: StreamRef, { state, origin }: StreamView): readonly StreamPart[] {
  const { name } = stream
  const { id, created, end, generation } = state
  if (generation > 0 && origin === undefined) throw removed(name, offsetIn(stream, state, created))
  if (origin?.parts.some(part => isPartLost(stream, created, siblingOf(stream, part.name), part))) {
    const offset = offsetIn(stream, state, created)
    const message = `a restore or recovery has lost records that fork ${name} inherits; its own records can be read from offset ${offset} on`
    throw new MillraceError('STREAM_GONE', message, { details: { stream: name, offset } })
  }
  return [...(origin?.parts ?? []), { name, id, created, end }]
}

/**
 * @throws MillraceError INVALID_ARGUMENT if the position is in neither the stream's own records nor its inherited ones
 */
export function placeIn(name: string, parts: readonly StreamPart[], start: ReadStart): StreamPlace {
  if (start === 'beginning') return { generation: 0, id: parts[0]!.id, offset: parts[0]!.created }
  if (start === 'now') return { generation: parts.length - 1, id: parts.at(-1)!.id, offset: parts.at(-1)!.end }
  const part = parts[start.generation]
  if (part?.id !== start.id || start.offset < part.created || start.offset > part.end) throw foreignOffset(name, start)
  return start
}

export function pageOf({ stream, view: { state }, chunks, next, of, owner }: FoundChunks): StreamPage {
  const isUpToDate = next.id === state.id && next.offset === state.end
  return {
    id: state.id,
    contentType: state.contentType,
    chunks: chunks.map(chunk => chunkOf(owner, of, chunk)),
    offset: offsetIn(next.id === state.id ? stream : owner, next, next.offset),
    isUpToDate,
    isClosed: isUpToDate && state.isClosed,
    ...(isUpToDate && state.isAbandoned && { isAbandoned: true }),
  }
}

export function chunkOf(
  owner: StreamRef,
  part: Omit<StreamPlace, 'offset'>,
  chunk: Omit<StoredChunk, 'continues'>,
): StreamChunk {
  const { data, isPacked, offset, timestamp } = chunk
  return { data, isPacked, offset: offsetIn(owner, part, offset), timestamp }
}
