/**
 * The death that parks a record. Replicas store every parking as a failed attempt, so only the stored reason tells the two
 * apart. Its wording is therefore part of the stored format.
 */
import type { ListedRecord } from '../state/listed-records.ts'

const REASON = /^(?:1 member was lost while it|\d+ members were lost while they) held it$/

export function lastDeathReason(deaths: number): string {
  return deaths === 1 ? '1 member was lost while it held it' : `${deaths} members were lost while they held it`
}

/** A record's failed attempts and deaths as users count them. */
export function failureCounts({
  attempts,
  deaths,
  dueMs,
  error,
}: Pick<ListedRecord, 'attempts' | 'deaths' | 'dueMs' | 'error'>): Pick<ListedRecord, 'attempts' | 'deaths'> {
  const isParkedByDeath = dueMs === undefined && REASON.test(error)
  return isParkedByDeath ? { attempts: attempts - 1, deaths: deaths + 1 } : { attempts, deaths }
}
