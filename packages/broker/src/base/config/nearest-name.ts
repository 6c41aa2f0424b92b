/**
 * The candidate with the fewest edits (Levenshtein, case ignored), or undefined where none is within a third of its
 * length.
 */
export function nearestName(name: string, candidates: readonly string[]): string | undefined {
  let best: string | undefined
  let bestEdits = Number.POSITIVE_INFINITY
  for (const candidate of candidates) {
    // A much longer name cannot be a near match, and its edit distance is expensive to compute.
    if (name.length > 2 * candidate.length + 2) continue
    const edits = editDistance(name.toLowerCase(), candidate.toLowerCase())
    if (edits < bestEdits) {
      best = candidate
      bestEdits = edits
    }
  }
  return best !== undefined && bestEdits <= Math.max(2, Math.ceil(best.length / 3)) ? best : undefined
}

/** Builds the hint for an unknown name: the closest valid name, or else the list of all valid names. */
export function hintFor(unknown: string, names: readonly string[]): string {
  const nearest = nearestName(unknown, names)
  return nearest === undefined ? `known are ${names.join(', ')}` : `did you mean ${nearest}?`
}

function editDistance(a: string, b: string): number {
  let previous = Array.from({ length: b.length + 1 }, (_, i) => i)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++) {
      const replaced = previous[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1)
      row.push(Math.min(replaced, previous[j]! + 1, row[j - 1]! + 1))
    }
    previous = row
  }
  return previous[b.length]!
}
