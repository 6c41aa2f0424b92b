/** Schedules two records in each round, and cancels one. The other comes once, and not before the time that was confirmed. */
import { MillraceError } from '@millrace/client'
import { type Finding, finding, type Span, since } from '../base/findings.ts'
import type { Feature } from '../base/program.ts'
import { named } from '../base/records.ts'

/** Long enough that every event finds records that wait. */
const DELAY_MS = 2_000
const PARTITIONS = 2

/** The SDK sends a cancel only once, so any outage may fail it. */
function unlessTransient(error: unknown): false {
  if (error instanceof MillraceError && (error.retryable || error.outcome === 'unknown')) return false
  throw error
}

export const schedules: Feature = async program => {
  const topic = await program.createTopic('schedules', false, PARTITIONS)
  const dueTimes = new Map<string, number>()
  const cancelled = new Map<string, Span>()

  program.repeat('schedules', async number => {
    const key = `key-${number % 7}`
    const schedule = (id: string) =>
      program.write(id, () => topic.schedule({ id, key, value: named(id), delayMs: DELAY_MS }))
    const [unwanted, wanted] = [`unwanted-${number}`, `wanted-${number}`]
    const fromMs = Date.now()
    await schedule(unwanted)
    // Unless the cancel succeeds, the record may come or not.
    program.ledger.note(unwanted, { outcome: 'unknown', ...since(fromMs) })
    if (await topic.schedules.cancel({ id: unwanted, key }).catch(unlessTransient))
      cancelled.set(unwanted, since(fromMs))
    dueTimes.set(wanted, (await schedule(wanted)).due)
  })

  return async () => {
    const { records, findings } = await program.compare('schedules', 'missing')
    // The record of a moved key is released by one leader and stamped by another, whose clock may be behind.
    const hasMovedKeys = (await program.client.topics.describe('schedules')).partitions.length > PARTITIONS
    const earlyMs = hasMovedKeys ? 2 * program.stage.skewMs : 0
    const untimely = records.flatMap(({ name, timestamp, scheduledFor }): Finding[] => {
      if (cancelled.has(name)) return [finding('lost', `${name} was cancelled, and has come`, cancelled.get(name))]
      const due = dueTimes.get(name)
      if (due === undefined || (scheduledFor === due && timestamp >= due - earlyMs)) return []
      return [finding('wrong', `${name} was due at ${due}, and came for ${scheduledFor} at ${timestamp}`)]
    })
    return [...findings, ...untimely]
  }
}
