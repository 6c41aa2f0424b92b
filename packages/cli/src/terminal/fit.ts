/** Truncates a status line to the terminal's width, since a wrapped line could not be erased. */
export function fit(line: string, columns: number): string {
  return line.length < columns ? line : `${line.slice(0, Math.max(0, columns - 2))}…`
}
