/**
 * Stream forks. A fork reads its inherited records from the log, even if its source is deleted. The source tracks its
 * forks only to keep its name reserved while one exists. Ended forks are detected lazily, when the source is accessed.
 */
import { MillraceError } from '@millrace/record'
import {
  type CreateStep,
  isJsonType,
  jsonArray,
  jsonMessages,
  mediaTypeOf,
  parseStreamOffset,
  replacedStream,
  type StoredChunk,
  type StreamFork,
  type StreamOrigin,
  type StreamPlace,
} from '@millrace/topics'
import { NO_BYTES } from './chunk-bytes.ts'
import type { StepRouter } from './step-router.ts'
import { findChunks, partsOf, placeIn, siblingOf } from './stream-pages.ts'
import type { ForkPoint, NewStream, StreamRef } from './streams.ts'

const PAGE_BYTES = 1_048_576

export function askedOrigin({ source, offset = '', subOffset = 0 }: ForkPoint): Omit<StreamOrigin, 'parts'> {
  if (!Number.isSafeInteger(subOffset) || subOffset < 0 || subOffset > 0xffff_ffff)
    throw new MillraceError(
      'INVALID_ARGUMENT',
      `the sub-offset of a fork: ${subOffset} is no whole number in its source`,
    )
  return { source, offset, subOffset }
}

/** Determines the offset ranges and settings that a new fork inherits, without storing anything. */
export async function planFork(
  router: StepRouter,
  source: StreamRef,
  request: NewStream,
  asked: Omit<StreamOrigin, 'parts'>,
): Promise<{ readonly sourceId: number; readonly step: Omit<CreateStep, 'id'> }> {
  const from = parseStreamOffset(asked.offset || 'now')
  // Read from the beginning, so that forking fails if retention has removed the start of the source stream.
  const { view } = await findChunks(router, source, 'beginning', 1)
  const { state } = view
  if ((request.fork?.sourceId ?? state.id) !== state.id) throw replacedStream(source.name)
  const { contentType = state.contentType, body = NO_BYTES, isClosed = false } = request
  if (mediaTypeOf(contentType) !== mediaTypeOf(state.contentType)) {
    const message = `a fork of stream ${source.name} has its content type, ${state.contentType}, not ${contentType}`
    throw new MillraceError('STREAM_CONFLICT', message)
  }
  const all = partsOf(source, view)
  const place = placeIn(source.name, all, from)
  const parts = [...all.slice(0, place.generation), { ...all[place.generation]!, end: place.offset }]
  // Reading the source stream also validates the position at which it is forked.
  const following = from === 'now' ? [] : await nextAppend(router, source, place, asked.subOffset > 0)
  const { ttlSeconds, expireTimeMs } = (request.ttlSeconds ?? request.expireTimeMs) === undefined ? state : request
  return {
    sourceId: state.id,
    step: {
      type: 'create',
      contentType,
      ttlSeconds,
      expireTimeMs,
      isClosed,
      body: asked.subOffset === 0 ? body : withPrefix(contentType, following, asked.subOffset, body),
      origin: { ...asked, parts: from === 'beginning' ? [] : parts },
    },
  }
}

/** Reads the chunks of the next append after a stream position: all of them if `isWhole`, otherwise only the first. */
async function nextAppend(
  router: StepRouter,
  source: StreamRef,
  place: StreamPlace,
  isWhole: boolean,
): Promise<readonly StoredChunk[]> {
  const chunks: StoredChunk[] = []
  for (let from = place; ; ) {
    const found = await findChunks(router, source, from, isWhole ? PAGE_BYTES : 1)
    if (found.chunks.length === 0 || (chunks.length > 0 && found.of.id !== from.id)) return chunks
    const last = found.chunks.findIndex(({ continues }) => !continues)
    chunks.push(...(last < 0 ? found.chunks : found.chunks.slice(0, last + 1)))
    if (last >= 0 || !isWhole) return chunks
    from = { generation: found.of.generation, id: found.of.id, offset: chunks.at(-1)!.offset }
  }
}

/**
 * Prepends the first `count` messages or bytes of an append to a fork's body. A fork cannot reference part of an
 * append.
 */
function withPrefix(contentType: string, chunks: readonly StoredChunk[], count: number, body: Uint8Array): Uint8Array {
  const tooFar = (size: number, unit: string): MillraceError =>
    new MillraceError('INVALID_ARGUMENT', `sub-offset ${count}: the append after the offset has ${size} ${unit}`)
  if (!isJsonType(contentType)) {
    const bytes = Buffer.concat(chunks.map(({ data }) => data))
    if (count > bytes.length) throw tooFar(bytes.length, 'bytes')
    return Buffer.concat([bytes.subarray(0, count), body])
  }
  const messages = chunks.flatMap(({ data, isPacked }) => (isPacked ? jsonMessages(data) : [data]))
  if (count > messages.length) throw tooFar(messages.length, 'messages')
  return jsonArray(messages.slice(0, count).concat(body.length === 0 ? [] : jsonMessages(body)))
}

/** Extracts the stream id from the error for a deleted stream that may still have forks. */
export function deletedIdIn(error: unknown): number | undefined {
  const id = error instanceof MillraceError && error.code === 'STREAM_GONE' ? error.details.deletedId : undefined
  return id === undefined ? undefined : Number(id)
}

/**
 * Removes forks that no longer exist from a deleted stream's list of forks, newest first, stopping at the first that
 * exists.
 * @returns whether the list is now empty
 */
export async function releaseForks(router: StepRouter, stream: StreamRef, id: number): Promise<boolean> {
  for (;;) {
    const { stream: view, forks = [] } = await router.run(stream, { type: 'forks' })
    const from = view?.state.id === id ? view.state.lastFork : undefined
    if (from === undefined) return true
    const living = (await Promise.all(forks.map(fork => exists(router, stream, fork)))).indexOf(true)
    if (living === 0) return false
    const to = forks.at(living < 0 ? -1 : living - 1)?.previous
    try {
      await router.run(stream, { type: 'release', from, to })
    } catch (error) {
      // A full disk prevents updating the list of forks. Report that forks remain, which keeps the deleted stream's
      // name reserved.
      if (error instanceof MillraceError && error.code === 'DISK_FULL') return false
      throw error
    }
  }
}

/** Whether a fork, or any fork derived from it, still exists. */
async function exists(router: StepRouter, source: StreamRef, { name, id }: StreamFork): Promise<boolean> {
  const fork = siblingOf(source, name)
  try {
    return (await router.run(fork, { type: 'describe' })).stream?.state.id === id
  } catch (error) {
    const deletedId = deletedIdIn(error)
    if (deletedId !== undefined) return deletedId === id && !(await releaseForks(router, fork, id))
    if (error instanceof MillraceError && error.code === 'UNKNOWN_STREAM') return false
    throw error
  }
}
