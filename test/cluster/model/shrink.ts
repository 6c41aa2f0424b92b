/** Drops calls and faults for as long as a run still fails in the same way. */

/**
 * Tries to drop ever smaller parts of the list. A run without some calls has another timing, so the result is small, and not
 * always the smallest.
 *
 * @param needed the ids to drop last, because the failure is about them
 * @param fails runs the plan with these ids
 * @returns the ids that are left
 */
export async function shrink(
  ids: readonly number[],
  needed: readonly number[],
  fails: (ids: readonly number[]) => Promise<boolean>,
  hasTime: () => boolean,
): Promise<readonly number[]> {
  let kept = ids
  const tryWithout = async (dropped: readonly number[]): Promise<boolean> => {
    const rest = kept.filter(id => !dropped.includes(id))
    if (rest.length === kept.length || !hasTime() || !(await fails(rest))) return false
    kept = rest
    return true
  }
  const droppable = (): number[] => kept.filter(id => !needed.includes(id))
  for (let size = droppable().length; size >= 1 && hasTime(); ) {
    const [before, candidates] = [kept.length, droppable()]
    // Later calls are dropped first, since that leaves the timing before them as it is.
    for (let end = candidates.length; end > 0; end -= size)
      await tryWithout(candidates.slice(Math.max(0, end - size), end))
    if (size > 1 || kept.length === before) size = Math.floor(Math.min(size, droppable().length * 2) / 2)
  }
  for (const id of needed) await tryWithout([id])
  return kept
}
