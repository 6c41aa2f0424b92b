/**
 * Keeps a remote read within its caller's memory budget. The other node pushes batches and buffers the next one until
 * it is consumed. The call is therefore cancelled when the budget is exhausted or the reader stalls, and reopened when
 * the reader resumes.
 */
import { clearInterval, performance, setInterval } from '@millrace/record/real-timers'
import type { Hold } from '../../access/allowance.ts'
import type { ReadBudget } from './read-budget.ts'
import type { ReadEvent } from './read-event.ts'

/** A reader counts as stalled after consuming nothing for this long. */
const STALLED_MS = 1_000
/**
 * How long one partition's remote read keeps its memory reservation while other reads wait for memory. Rotating faster
 * would reset so many streams that HTTP/2 closes the connection.
 */
const TURN_MS = 5_000

/** Signals that a remote read was cancelled to free memory and must be reopened at its next offset. */
export class BudgetExhaustedError extends Error {}

/**
 * Charges the batches read from another node to the memory budget. Until the read reaches the high watermark, the next
 * batch is already in flight and is charged too.
 *
 * @param reserved memory for the first batch, if records already exist
 * @param over aborted to cancel the call to the other node
 * @throws BudgetExhaustedError
 */
export async function* withinBudget(
  events: AsyncGenerator<ReadEvent>,
  budget: ReadBudget,
  reserved: Hold | undefined,
  over: AbortController,
): AsyncGenerator<ReadEvent> {
  if (over.signal.aborted) throw new BudgetExhaustedError()
  const turnEndMs = performance.now() + TURN_MS
  let hold = reserved
  let expectedBytes = Number.POSITIVE_INFINITY
  let offeredAtMs = Number.POSITIVE_INFINITY
  let isEnded = false
  /** Stall detection timer. It runs only while events arrive, so an idle read has none. */
  let watch: NodeJS.Timeout | undefined
  const checkStalled = (): void => {
    const isOffered = Number.isFinite(offeredAtMs)
    if (isOffered && performance.now() - Math.max(offeredAtMs, budget.takenAtMs) < STALLED_MS) return
    // Stop the stall timer here, because a disconnected reader never finishes this generator.
    clearInterval(watch)
    watch = undefined
    if (isOffered) over.abort()
  }
  try {
    for await (const event of events) {
      const isBehind = event.type !== 'idle' && event.nextOffset < event.highWatermark
      if (event.type !== 'idle') {
        const bytes = budget.bytesOf(event)
        if (hold !== undefined && bytes > expectedBytes && !budget.hasRoom(bytes)) throw new BudgetExhaustedError()
        hold ??= budget.hold(event)
        if (hold === undefined) throw new BudgetExhaustedError()
        expectedBytes = 2 * bytes
        hold.resize(isBehind ? expectedBytes : bytes)
      }
      offeredAtMs = performance.now()
      watch ??= setInterval(checkStalled, STALLED_MS).unref()
      yield event
      offeredAtMs = Number.POSITIVE_INFINITY
      budget.takenAtMs = performance.now()
      if (over.signal.aborted || (isBehind && budget.takenAtMs > turnEndMs && !budget.hasRoom()))
        throw new BudgetExhaustedError()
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
