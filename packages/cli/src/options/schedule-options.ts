/** Options of `millrace append` that schedule records. */
import { parseTime } from '@millrace/broker/text'
import type { ScheduleInput } from '@millrace/client'
import { isInRange, rangeText } from '@millrace/record'
import { type Command, Option } from 'commander'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { parseDuration } from '../terminal/quantities.ts'

export interface ScheduleFlags {
  readonly delay?: number
  readonly at?: Date
  readonly cron?: string
  readonly timeZone?: string
  readonly every?: number
  readonly until?: Date
  readonly times?: number
  readonly overlap?: string
  readonly atLatest?: number
}

export type When = Pick<
  ScheduleInput<unknown>,
  'delayMs' | 'at' | 'cron' | 'timeZone' | 'everyMs' | 'until' | 'times' | 'overlap' | 'atLatest'
>

export function addScheduleOptions(command: Command): Command {
  const options = [
    new Option('--delay <DURATION>', 'release the records after this delay, such as 10m').argParser(parseDuration),
    new Option('--at <TIME>', 'release the records at this time, such as 2026-11-21T08:00:00Z').argParser(
      timeParser('--at'),
    ),
    new Option(
      '--cron <EXPRESSION>',
      "with --id: release the record on a recurring schedule, such as '0 9 * * MON-FRI'",
    ),
    new Option('--time-zone <ZONE>', 'time zone of --cron, such as Europe/Berlin (default: UTC)'),
    new Option(
      '--every <DURATION>',
      'with --id: release the record repeatedly at this interval, such as 30s',
    ).argParser(parseDuration),
    new Option('--until <TIME>', 'with --cron or --every: the last possible release time').argParser(
      timeParser('--until'),
    ),
    new Option('--times <N>', 'with --cron or --every: the maximum number of releases').argParser(parseTimes),
    new Option(
      '--overlap <GROUP>',
      'with --cron or --every: skip occurrences until this group has done or parked the previous one',
    ),
    new Option(
      '--at-latest <DURATION>',
      'with --delay or --at: the longest wait, however often the record is replaced',
    ).argParser(parseDuration),
  ]
  for (const option of options) command.addOption(option.helpGroup('Scheduling:'))
  return command
}

/**
 * @returns the schedule, or undefined to append immediately
 * @throws CliError for conflicting options
 */
export function whenOf(flags: ScheduleFlags): When | undefined {
  const { delay, at, cron, timeZone, every, until, times, overlap, atLatest } = flags
  const given = Object.entries({ delay, at, cron, every }).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`],
  )
  if (given.length > 1) throw new CliError(`${given.join(' and ')}: use only one of them`, EXIT.usage)
  if (timeZone !== undefined && cron === undefined) throw new CliError('--time-zone needs --cron', EXIT.usage)
  if ((until ?? times ?? overlap) !== undefined && (cron ?? every) === undefined)
    throw new CliError('--until, --times and --overlap need --cron or --every', EXIT.usage)
  if (atLatest !== undefined && (delay ?? at) === undefined)
    throw new CliError('--at-latest needs --delay or --at', EXIT.usage)
  if (given.length === 0) return undefined
  return {
    ...(delay !== undefined && { delayMs: delay }),
    ...(at !== undefined && { at }),
    ...(cron !== undefined && { cron }),
    ...(timeZone !== undefined && { timeZone }),
    ...(every !== undefined && { everyMs: every }),
    until,
    times,
    overlap: overlap === undefined ? undefined : { group: overlap },
    atLatest,
  }
}

function timeParser(option: string): (text: string) => Date {
  return text => {
    const timeMs = parseTime(text)
    if (timeMs !== undefined) return new Date(timeMs)
    throw new CliError(`${option}: "${text}" is not a time such as 2026-11-21T08:00:00Z`, EXIT.usage)
  }
}

function parseTimes(text: string): number {
  if (/^\d+$/.test(text) && isInRange('times', Number(text))) return Number(text)
  throw new CliError(`--times: "${text}" is no ${rangeText('times')}`, EXIT.usage)
}
