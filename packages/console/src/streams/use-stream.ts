/** A hook that reads and follows a stream in the console, buffering a bounded number of chunks. */
import { useRef } from 'preact/hooks'
import { call } from '../base/call.ts'
import { type Polled, usePoll } from '../base/use-poll.ts'
import type { Answer } from '../base/wire.ts'
import type { ViewedChunk } from './turns.ts'

type View = Answer<'ConsoleService', 'viewStream'>

export interface HeldStream extends Omit<View, 'chunks'> {
  readonly chunks: readonly ViewedChunk[]
  /** Whether the stream has data before the buffered chunks. */
  readonly hasEarlier: boolean
  /** True if the chunk buffer filled up before the stream's end, so that reading has stopped. */
  readonly isFull: boolean
  /** True once reading has reached the stream's end. New chunks then evict the oldest. */
  readonly isFollowing: boolean
}

const CHUNKS_MAX = 5_000
/** Maximum buffered stream data, in base64 characters. */
const CHARACTERS_MAX = 1_048_576
const LIVE_MS = 500

/**
 * @param from an offset, `now`, or empty for the beginning
 * @param turn a counter; changing it restarts the read
 */
export function useStream(topic: string, stream: string, from: string, turn: number): Polled<HeldStream> {
  const subject = JSON.stringify([topic, stream, from, turn])
  const last = useRef<{ readonly subject: string; readonly held: HeldStream }>(undefined)
  const load = async (signal: AbortSignal): Promise<HeldStream> => {
    let held = last.current?.subject === subject ? last.current.held : undefined
    do {
      // Once the chunk buffer is full, poll only the stream's metadata.
      const next = held === undefined ? { from } : { from: held.isFull ? 'now' : held.offset, id: held.id }
      const view = await call('ConsoleService', 'viewStream', { topic, stream, ...next }, signal)
      signal.throwIfAborted()
      held = withView(held, view, from)
      last.current = { subject, held }
    } while (!held.isFollowing && !held.isFull)
    return held
  }
  return usePoll(load, subject, LIVE_MS)
}

function withView(held: HeldStream | undefined, view: View, from: string): HeldStream {
  const isSame = held?.id === view.id
  if (isSame && held.isFull) return { ...held, info: view.info! }
  const chunks = !isSame ? view.chunks : view.chunks.length === 0 ? held.chunks : [...held.chunks, ...view.chunks]
  const wasFollowing = isSame && held.isFollowing
  const isFollowing = wasFollowing || view.isUpToDate
  const excess = excessOf(chunks)
  const isTrimmed = wasFollowing && view.chunks.length > 0 && excess > 0
  return {
    ...view,
    hasGap: view.hasGap || (isSame && held.hasGap),
    chunks: isTrimmed ? chunks.slice(excess) : chunks,
    hasEarlier: isTrimmed || (isSame ? held.hasEarlier : held === undefined && from !== ''),
    isFull: !isFollowing && excess > 0,
    isFollowing,
  }
}

/** Counts the oldest chunks that exceed the buffer's limits. */
function excessOf(chunks: readonly ViewedChunk[]): number {
  let characters = 0
  for (let at = chunks.length - 1; at >= 0; at--) {
    characters += chunks[at]!.chunk!.data.length
    if (characters > CHARACTERS_MAX || chunks.length - at > CHUNKS_MAX) return at + 1
  }
  return 0
}
