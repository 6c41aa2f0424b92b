/**
 * Cuts long work into pieces, so that heartbeats and other calls get their turn. All long work of the process shares one
 * piece in each turn of the event loop: a hundred large calls make a turn no longer than one does.
 *
 *     for (const name of names) {
 *       await giveWay()
 *       // what takes well below a millisecond
 *     }
 */
import { nextTurn, performance, queueMicrotask } from '@millrace/record/real-timers'

const PIECE_MS = 8

/** Undefined while no long work runs. */
let pieceEndMs: number | undefined
const waiting = new Set<() => void>()

/** @returns undefined while the piece of this turn lasts; otherwise resolves in a later turn, in the order of the calls */
export function giveWay(): Promise<void> | undefined {
  if (pieceEndMs === undefined) return beginPiece()
  return performance.now() < pieceEndMs ? undefined : new Promise(resolve => waiting.add(resolve))
}

function beginPiece(): undefined {
  pieceEndMs = performance.now() + PIECE_MS
  void nextTurn().then(endPiece)
}

function endPiece(): void {
  pieceEndMs = undefined
  if (waiting.size === 0) return
  beginPiece()
  wakeNext()
}

/** Those that wait go on one after the other while the piece lasts, so short work does not take a turn each. */
function wakeNext(): void {
  const [next] = waiting
  if (next === undefined) return
  waiting.delete(next)
  next()
  // A tick that a microtask asks for comes after all microtasks: by then the woken work waits again, or is done.
  queueMicrotask(() =>
    process.nextTick(() => {
      if (pieceEndMs !== undefined && performance.now() < pieceEndMs) wakeNext()
    }),
  )
}
