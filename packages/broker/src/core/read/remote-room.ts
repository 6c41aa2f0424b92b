/**
 * Keeps a read from another node within its caller's share. That node sends without being asked, and holds the next batch
 * for as long as this one does not take it. So the call to it is ended when there is no room or the reader has stalled, and
 * made again when the reader goes on.
 */
import { clearInterval, performance, setInterval } from '@millrace/record/real-timers'
import type { Hold } from '../../access/allowance.ts'
import type { ReadEvent } from './read-event.ts'
import type { ReadRoom } from './read-room.ts'

/** A reader that has taken nothing for so long has stalled. */
const STALLED_MS = 1_000
/** How long a partition keeps its room while others need some. HTTP/2 ends a connection on which too many calls are reset. */
const TURN_MS = 5_000

/** The read has to be opened again at its next offset. */
export class NoRoomError extends Error {}

/**
 * While a read is behind, its next batch is under way and counts as well.
 *
 * @param reserved room for the first batch, where there are records already
 * @param over ends the call to the other node
 * @throws NoRoomError
 */
export async function* whileThereIsRoom(
  events: AsyncGenerator<ReadEvent>,
  room: ReadRoom,
  reserved: Hold | undefined,
  over: AbortController,
): AsyncGenerator<ReadEvent> {
  if (over.signal.aborted) throw new NoRoomError()
  const turnEndMs = performance.now() + TURN_MS
  let hold = reserved
  let expectedBytes = Number.POSITIVE_INFINITY
  let offeredAtMs = Number.POSITIVE_INFINITY
  let isEnded = false
  /** Runs only while events come, so that a quiet read has no timer. */
  let watch: NodeJS.Timeout | undefined
  const checkStalled = (): void => {
    const isOffered = Number.isFinite(offeredAtMs)
    if (isOffered && performance.now() - Math.max(offeredAtMs, room.takenAtMs) < STALLED_MS) return
    // Also for a reader that has left, and never ends this generator.
    clearInterval(watch)
    watch = undefined
    if (isOffered) over.abort()
  }
  try {
    for await (const event of events) {
      const isBehind = event.type !== 'idle' && event.nextOffset < event.highWatermark
      if (event.type !== 'idle') {
        const bytes = room.bytesOf(event)
        if (hold !== undefined && bytes > expectedBytes && !room.hasRoom(bytes)) throw new NoRoomError()
        hold ??= room.hold(event)
        if (hold === undefined) throw new NoRoomError()
        expectedBytes = 2 * bytes
        hold.resize(isBehind ? expectedBytes : bytes)
      }
      offeredAtMs = performance.now()
      watch ??= setInterval(checkStalled, STALLED_MS).unref()
      yield event
      offeredAtMs = Number.POSITIVE_INFINITY
      room.takenAtMs = performance.now()
      if (over.signal.aborted || (isBehind && room.takenAtMs > turnEndMs && !room.hasRoom())) throw new NoRoomError()
      if (isBehind) continue
      hold?.release()
      hold = undefined
    }
    isEnded = true
  } finally {
    clearInterval(watch)
    hold?.release()
    if (!isEnded) over.abort()
  }
}
