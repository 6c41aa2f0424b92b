/** Lenient parsing of values from environment variables, config files and queries. */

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

/** Parses `true`, `yes`, `on`, `1` and their opposites, ignoring case. Returns undefined for anything else. */
export function parseBoolean(text: string): boolean | undefined {
  const word = text.trim().toLowerCase()
  return Object.hasOwn(BOOLEANS, word) ? BOOLEANS[word] : undefined
}

/**
 * Strips env-file artefacts from a variable's value: a Windows line ending, and quotes, which `docker --env-file`
 * keeps.
 */
export function variableText(value: string): string {
  const text = value.replace(/[\r\n]+$/, '')
  return /^(["'])(.*)\1$/s.exec(text)?.[2] ?? text
}
