/**
 * Reads a stream for the console. Polling at the tail does not read, so an open console does not keep a stream from
 * expiring.
 */
import type { ConsoleService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { parseStreamOffset } from '@millrace/topics'
import type { Handler } from '../../core/cluster/node-call.ts'
import { streamInfoMessage } from './stream-service.ts'
import type { StreamChunk, StreamPage, StreamRef, Streams } from './streams.ts'

const PAGE_BYTES = 131_072
const CHUNK_BYTES_MAX = 16_384
const BEGINNING = '-1'

export const viewStream: Handler<typeof ConsoleService.method.viewStream> = async (context, request) => {
  const { streams } = context.features
  const stream = await streams.find(request.topic, request.stream)
  const info = await streams.describe(stream)
  const state = { info: streamInfoMessage(stream, info), source: info.source ?? '' }
  const isReplaced = request.id !== 0n && request.id !== BigInt(info.id)
  const from = isReplaced || request.from === '' ? BEGINNING : request.from
  if (from === 'now' || from === info.offset)
    return { ...state, id: BigInt(info.id), offset: info.offset, isUpToDate: true }
  const { id, chunks, offset, isUpToDate, hasGap } = await readWhatIsLeft(streams, stream, from)
  return { ...state, id: BigInt(id), chunks: chunks.map(chunk => viewed(chunk, id)), offset, isUpToDate, hasGap }
}

/**
 * Reads a stream's next chunks, skipping ranges that retention has removed. A fork may have such a gap in each stream
 * that it inherits from.
 */
async function readWhatIsLeft(
  streams: Streams,
  stream: StreamRef,
  from: string,
): Promise<StreamPage & { readonly hasGap: boolean }> {
  for (let at = from; ; ) {
    try {
      return { ...(await streams.read(stream, at, PAGE_BYTES)), hasGap: at !== from }
    } catch (error) {
      const resume = error instanceof MillraceError && error.code === 'STREAM_GONE' ? error.details.offset : undefined
      if (typeof resume !== 'string' || resume <= at) throw error
      at = resume
    }
  }
}

function viewed({ data, timestamp, ...chunk }: StreamChunk, streamId: number) {
  const place = parseStreamOffset(chunk.offset)
  return {
    chunk: { ...chunk, data: data.subarray(0, CHUNK_BYTES_MAX), timestamp: BigInt(timestamp) },
    dataBytes: data.length,
    isInherited: typeof place === 'object' && place.id !== streamId,
  }
}
