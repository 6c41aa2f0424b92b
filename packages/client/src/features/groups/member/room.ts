/** For how many records a member has room, and what keeps others away. Decisions only. */

export interface Room {
  readonly handlers: number
  /** Records that may be here before a handler is free for them. */
  readonly ahead: number
  /** Handlers that run. */
  readonly running: number
  /** Records that are here and have not begun. */
  readonly held: number
  /** Records that nodes may still send. */
  readonly granted: number
}

/**
 * How many records can be asked for.
 *
 * @param isBlocked whether all records that are held wait for another one of their key. That must not keep other keys away
 */
export function freeRoom({ handlers, ahead, running, held, granted }: Room, isBlocked: boolean): number {
  const free = handlers + ahead - running - held - granted
  return isBlocked ? Math.max(free, Math.min(handlers - running - granted, handlers + ahead - held)) : free
}

/** How many of the records that wait for another one of their key go back, because idle handlers would get no others. */
export function blockingExcess({ handlers, ahead, running, held, granted }: Room): number {
  return handlers - running > granted && held >= handlers + ahead ? held - ahead : 0
}
