/**
 * Rejects an old Node.js version with a clear message instead of a syntax error. This module imports nothing, because
 * the others would not load on such a version.
 */

const NODE_MAJOR_MIN = 24

/**
 * @param version the value of `process.versions.node`
 * @param path path of the Node.js executable
 * @returns an error message, or undefined if the version is supported
 */
export function nodeTooOld(version: string, path: string): string | undefined {
  if (Number.parseInt(version, 10) >= NODE_MAJOR_MIN) return undefined
  return `millrace: needs Node.js ${NODE_MAJOR_MIN} or newer; this is ${version}, ${path}\n`
}
