/**
 * Detects cron expressions from other schedulers that would mean something else here. Only new records are checked;
 * existing schedules continue unchanged.
 */

/** @returns why the cron expression is refused and what to write instead, or undefined if it is accepted */
export function foreignCron(cron: string): string | undefined {
  if (/^\s*(cron|rate|at)\(/i.test(cron))
    return "this is EventBridge's form: write five fields without the year, or use everyMs or at"
  if (!cron.includes('?')) return undefined
  const fields = cron.trim().split(/\s+/)
  if (fields.length < 5) return undefined
  const hasSeconds = fields.length > 5
  const day = hasSeconds ? 3 : 2
  const weekday = day + 2
  if (fields.some((field, at) => field.includes('?') && at !== day && at !== weekday)) {
    const rule = '? stands only for the day of the month or of the week'
    if (fields.length !== 6) return rule
    return `six fields begin with seconds, and ${rule}. For a rule of EventBridge, leave out the year and write days of the week as SUN to SAT`
  }
  if (hasSeconds && fields[day] === '?' && mayCountFromSunday(fields[weekday]!))
    return 'in this form 1 is Sunday for Quartz and Monday for others: write days of the week as SUN to SAT'
  return undefined
}

/**
 * Whether the weekdays are numbers that are also valid in Quartz, which has no 0. Numbers after `#` and `/` are not
 * days.
 */
function mayCountFromSunday(weekdays: string): boolean {
  const days = weekdays.replace(/[#/]\d+/g, '').match(/\d+/g)
  return days?.every(day => Number(day) > 0) === true
}
