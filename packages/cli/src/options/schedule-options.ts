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
    new Option('--delay <DURATION>', 'the records come later, such as 10m').argParser(parseDuration),
    new Option('--at <TIME>', 'they come then, such as 2026-11-21T08:00:00Z').argParser(timeParser('--at')),
    new Option('--cron <EXPRESSION>', "they come again and again, such as '0 9 * * MON-FRI'"),
    new Option('--time-zone <ZONE>', 'of --cron, such as Europe/Berlin (default: UTC)'),
    new Option('--every <DURATION>', 'they come again and again after this time, such as 30s').argParser(parseDuration),
    new Option('--until <TIME>', 'with --cron or --every: they do not come after this time').argParser(
      timeParser('--until'),
    ),
    new Option('--times <N>', 'with --cron or --every: they come so often').argParser(parseTimes),
    new Option(
      '--overlap <GROUP>',
      'with --cron or --every: skip a time while this group has not done the last record',
    ),
    new Option(
      '--at-latest <DURATION>',
      'with --delay or --at: the longest wait, however often the record is replaced',
    ).argParser(parseDuration),
  ]
  for (const option of options) command.addOption(option.helpGroup('Later:'))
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
  if (given.length > 1) throw new CliError(`${given.join(' and ')}: say one of them`, EXIT.usage)
  if (timeZone !== undefined && cron === undefined) throw new CliError('--time-zone belongs to --cron', EXIT.usage)
  if ((until ?? times ?? overlap) !== undefined && (cron ?? every) === undefined)
    throw new CliError('--until, --times and --overlap belong to --cron or --every', EXIT.usage)
  if (atLatest !== undefined && (delay ?? at) === undefined)
    throw new CliError('--at-latest belongs to --delay or --at', EXIT.usage)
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
    throw new CliError(`${option}: "${text}" is no time such as 2026-11-21T08:00:00Z`, EXIT.usage)
  }
}

function parseTimes(text: string): number {
  if (/^\d+$/.test(text) && isInRange('times', Number(text))) return Number(text)
  throw new CliError(`--times: "${text}" is no ${rangeText('times')}`, EXIT.usage)
}
