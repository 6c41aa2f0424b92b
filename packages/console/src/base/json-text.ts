/** Indents JSON without reserialising it, so that large numbers keep their precision. */

/** @returns the text unchanged if it is not a JSON object or array */
export function indentJson(text: string): string {
  const trimmed = text.trim()
  if (!/^[[{]/.test(trimmed)) return text
  try {
    JSON.parse(trimmed)
  } catch {
    return text
  }
  let depth = 0
  let result = ''
  const newLine = (): string => `\n${'  '.repeat(depth)}`
  for (const [part] of trimmed.matchAll(/"(?:[^"\\]|\\.)*"|[[\]{}:,]|[^\s"[\]{}:,]+/g)) {
    const isOpen = result.endsWith('{') || result.endsWith('[')
    if (part === '}' || part === ']') {
      depth--
      result += isOpen ? part : newLine() + part
      continue
    }
    if (isOpen) result += newLine()
    if (part === '{' || part === '[') depth++
    result += part === ':' ? ': ' : part
    if (part === ',') result += newLine()
  }
  return result
}
