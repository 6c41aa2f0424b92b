/** Whether two JSON values are equal, in any order of their keys. The AI SDK's comparison fails on a key named `constructor`. */
export function isSameJson(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  const entries = Object.entries(a)
  if (Array.isArray(a) !== Array.isArray(b) || entries.length !== Object.keys(b).length) return false
  return entries.every(
    ([key, value]) => Object.hasOwn(b, key) && isSameJson(value, (b as Record<string, unknown>)[key]),
  )
}
