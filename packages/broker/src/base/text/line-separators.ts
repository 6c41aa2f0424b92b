/**
 * Escapes U+0085, U+2028 and U+2029, at which readers such as Python's `splitlines` cut a line. JSON allows them only
 * inside strings, so its meaning stays the same. JSON itself escapes the other line separators in strings.
 */
export function escapeLineSeparators(json: string): string {
  if (!json.includes('\u0085') && !json.includes('\u2028') && !json.includes('\u2029')) return json
  return json.replaceAll('\u0085', '\\u0085').replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029')
}
