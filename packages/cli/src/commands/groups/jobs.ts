/** The commands below `millrace groups` for one job, which is named by its position or as the newest record of a key. */
import type { Client, FoundRecord, LatestOf, RecordName } from '@millrace/client'
import { type Command, Option } from 'commander'
import type { JsonFlags } from '../../options/common-options.ts'
import { type KeyFlags, keyBytes, keyEncodingOption } from '../../options/key-options.ts'
import { printFoundRecord } from '../../reports/group-report.ts'
import { CliError } from '../../terminal/cli-error.ts'
import { EXIT } from '../../terminal/exit-code.ts'
import { parseCount, parseDuration } from '../../terminal/quantities.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { inGroup, withClient } from './group-command.ts'

interface JobFlags extends JsonFlags, Pick<KeyFlags, 'keyEncoding'> {
  readonly partition?: number
  readonly offset?: number
  readonly latestOf?: string
}

export function findCommand(terminal: Terminal): Command {
  return ofJob('find', 'show the state of a record in the group')
    .option('-f, --follow', 'show each change, until it is done or parked')
    .action(async (topic: string, group: string, flags: JobFlags & { readonly follow?: boolean }) => {
      let isFound = false
      const print = (found: FoundRecord | undefined): void => {
        if (found === undefined) return
        isFound = true
        if (flags.json === true) terminal.print(JSON.stringify(found))
        else printFoundRecord(terminal, found)
      }
      await withJob(topic, flags, async ({ groups }, job) => {
        if (flags.follow === true) for await (const found of groups.follow(topic, group, job)) print(found)
        else print(await groups.find(topic, group, job))
      })
      if (!isFound) throw new CliError(`${topic} has no job with this key`, EXIT.unknownKey)
    })
}

export function waitCommand(terminal: Terminal): Command {
  return ofJob('wait', 'wait until the group has done a record; fail if it ends in another way')
    .option('--timeout <DURATION>', 'fail after this time (default: 1m)', parseDuration)
    .action(async (topic: string, group: string, flags: JobFlags & { readonly timeout?: number }) => {
      await withJob(
        topic,
        flags,
        ({ groups }, job) => groups.wait(topic, group, job, { timeoutMs: flags.timeout }),
        true,
      )
      if (flags.json === true) terminal.print(JSON.stringify({ state: 'done', outcome: 'done' }))
      else terminal.note('the record is done')
    })
}

export function cancelCommand(terminal: Terminal): Command {
  return ofJob('cancel', 'cancel a record for the group, even while a worker handles it').action(
    async (topic: string, group: string, flags: JobFlags) => {
      const cancelled = await withJob(topic, flags, ({ groups }, job) => groups.cancel(topic, group, job))
      const ended =
        flags.latestOf === undefined ? 'the record had already ended' : 'the key has no job that has not ended'
      if (flags.json === true) terminal.print(JSON.stringify({ cancelled }))
      else terminal.note(cancelled ? 'the record is cancelled for the group' : ended)
    },
  )
}

function ofJob(name: string, description: string): Command {
  return inGroup(name, description)
    .option('--partition <N>', 'partition of the record', text => parseCount(text, '--partition', 0))
    .option('--offset <N>', 'offset of the record', text => parseCount(text, '--offset', 0))
    .addOption(
      new Option('--latest-of <KEY>', 'instead: the newest record of this key').conflicts(['partition', 'offset']),
    )
    .addOption(keyEncodingOption())
}

/** @param retries whether `run` retries while no node responds, as the look-up of a key does */
function withJob<T>(
  topic: string,
  flags: JobFlags,
  run: (client: Client, job: RecordName | LatestOf) => Promise<T>,
  retries = false,
): Promise<T> {
  const job = jobOf(flags)
  return withClient(flags, async client => {
    // This query makes a wrong address fail at once.
    if (retries || 'latestOf' in job) await client.topics.describe(topic)
    return await run(client, job)
  })
}

/** @throws CliError */
function jobOf({ partition, offset, latestOf, ...flags }: JobFlags): RecordName | LatestOf {
  if (latestOf !== undefined) return { latestOf: keyBytes('--latest-of', latestOf, flags) }
  if (flags.keyEncoding !== undefined) throw new CliError('--key-encoding needs --latest-of', EXIT.usage)
  if (partition !== undefined && offset !== undefined) return { partition, offset }
  throw new CliError('name the record with --partition and --offset, or with --latest-of', EXIT.usage)
}
