/** Values as people and programs write them in variables, files and queries. */

const BOOLEANS: Readonly<Record<string, boolean>> = {
  true: true,
  yes: true,
  on: true,
  1: true,
  false: false,
  no: false,
  off: false,
  0: false,
}

/** `true`, `True` as Python writes it, `yes`, `on`, `1`, and their opposites; undefined for anything else. */
export function parseBoolean(text: string): boolean | undefined {
  const word = text.trim().toLowerCase()
  return Object.hasOwn(BOOLEANS, word) ? BOOLEANS[word] : undefined
}

/**
 * The value of a variable without what an env file leaves there: the line end of Windows, and quotes, which
 * `docker --env-file` takes for part of the value.
 */
export function variableText(value: string): string {
  const text = value.replace(/[\r\n]+$/, '')
  return /^(["'])(.*)\1$/s.exec(text)?.[2] ?? text
}
