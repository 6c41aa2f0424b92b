/** How many files this process may have open, including connections. */
import { existsSync, readFileSync } from 'node:fs'

/** Open file limit to assume if the system reports none. Node raises its own soft limit as far as it may. */
const ASSUMED_LIMIT = 2_048

const LIMITS_FILE = '/proc/self/limits'

/**
 * The process's open file limit.
 * @param limits the content of /proc/self/limits
 * @returns Infinity if there is no limit
 */
export function filesLimit(limits: string = existsSync(LIMITS_FILE) ? readFileSync(LIMITS_FILE, 'utf8') : ''): number {
  const soft = /^Max open files +(\d+|unlimited)/m.exec(limits)?.[1] ?? String(ASSUMED_LIMIT)
  return soft === 'unlimited' ? Number.POSITIVE_INFINITY : Number(soft)
}
