/** Pure calculations of a member's free capacity for records. */

export interface Capacity {
  readonly handlers: number
  /** Number of records that may be prefetched. */
  readonly ahead: number
  /** Number of running handlers. */
  readonly running: number
  /** Number of received records that have not started. */
  readonly held: number
  /** Outstanding credit: the number of records that nodes may still send. */
  readonly granted: number
}

/**
 * Number of records that the member can request.
 *
 * @param isBlocked whether every held record waits for an earlier record of its key, which must not starve other keys
 */
export function freeCapacity({ handlers, ahead, running, held, granted }: Capacity, isBlocked: boolean): number {
  const free = handlers + ahead - running - held - granted
  return isBlocked ? Math.max(free, Math.min(handlers - running - granted, handlers + ahead - held)) : free
}

/** Number of records blocked by key order to return, so that idle handlers can get records of other keys. */
export function blockingExcess({ handlers, ahead, running, held, granted }: Capacity): number {
  return handlers - running > granted && held >= handlers + ahead ? held - ahead : 0
}
