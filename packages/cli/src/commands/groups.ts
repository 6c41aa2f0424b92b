/** `millrace groups`: inspects and manages consumer groups and their parked records. */
import type { Client, OpenRecord, OpenRecordsOptions, OpenRecordsPage } from '@millrace/client'
import { ConsoleService } from '@millrace/proto'
import { GROUP_FIELDS, GROUP_MEANINGS } from '@millrace/record'
import { Command, Option } from 'commander'
import { change } from '../cluster/node-api.ts'
import {
  clusterCommand,
  clusterOf,
  groupStart,
  type JsonFlags,
  orderOption,
  startOption,
} from '../options/common-options.ts'
import { addFieldOptions, namedFields } from '../options/field-options.ts'
import { addKeyOptions, type KeyFlags, keyOf } from '../options/key-options.ts'
import { addLetterOptions, type LetterFlags, lettersOf } from '../options/letter-options.ts'
import { releaseParked } from '../records/release-parked.ts'
import { type From, parseFrom } from '../records/start-position.ts'
import { printGroup, printGroups, printOpenRecords } from '../reports/group-report.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { formatCount, formatCounted, parseCount } from '../terminal/quantities.ts'
import { tableLines } from '../terminal/table.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { inGroup, withClient } from './groups/group-command.ts'
import { cancelCommand, findCommand, waitCommand } from './groups/jobs.ts'
import { keysCommand, pauseCommand, resumeCommand } from './groups/keys.ts'

interface CreateFlags extends JsonFlags, LetterFlags {
  readonly start?: From
}

interface SeekFlags extends JsonFlags {
  readonly to: From
  readonly partition?: number
  readonly skip?: boolean
  readonly dryRun?: boolean
}

interface RecordsFlags extends JsonFlags, KeyFlags {
  readonly state?: OpenRecord['state']
  readonly reason?: string
  readonly count?: number
}

interface ReleaseFlags extends JsonFlags, KeyFlags {
  readonly partition?: number
  readonly offset?: number
  readonly reason?: string
  readonly count?: number
  readonly dryRun?: boolean
}

interface TakeBackFlags extends Omit<ReleaseFlags, 'reason' | 'count' | 'dryRun'> {
  readonly worker?: string
}

export function groupsCommand(terminal: Terminal): Command {
  const groups = new Command('groups').description('inspect, seek, pause and delete consumer groups')
  groups.addCommand(
    clusterCommand('list', 'list the groups of a topic, or of all')
      .argument('[TOPIC]')
      .action(async (topic: string | undefined, flags: JsonFlags) => {
        const found = await withClient(flags, client => client.groups.list(topic))
        if (flags.json === true) terminal.print(JSON.stringify(found))
        else if (found.length === 0) terminal.note('no consumer groups yet; the first worker of one creates it')
        else printGroups(terminal, found)
      }),
  )
  groups.addCommand(
    inGroup('describe', 'show the progress, workers and failures of a group').action(
      async (topic: string, group: string, flags: JsonFlags) => {
        const found = await withClient(flags, client => client.groups.describe(topic, group, { partial: true }))
        if (flags.json === true) terminal.print(JSON.stringify(found))
        else printGroup(terminal, found)
        const missing = found.partitions.filter(({ leaderNode }) => leaderNode === 0).map(({ partition }) => partition)
        if (missing.length > 0)
          throw new CliError(`no leader answers for partition ${missing.join(', ')}: this description is incomplete`)
      },
    ),
  )
  groups.addCommand(recordsCommand(terminal))
  groups.addCommand(keysCommand(terminal))
  groups.addCommand(findCommand(terminal))
  groups.addCommand(waitCommand(terminal))
  groups.addCommand(cancelCommand(terminal))
  groups.addCommand(createCommand(terminal))
  groups.addCommand(alterCommand(terminal))
  groups.addCommand(seekCommand(terminal))
  groups.addCommand(releaseCommand(terminal, 'retry', 'hand out parked records again', false))
  groups.addCommand(retryNowCommand(terminal))
  groups.addCommand(releaseCommand(terminal, 'drop', 'drop parked records permanently', true))
  groups.addCommand(takeBackCommand(terminal))
  groups.addCommand(pauseCommand(terminal))
  groups.addCommand(resumeCommand(terminal))
  groups.addCommand(
    inGroup('delete', 'delete a group; its workers end').action(
      async (topic: string, group: string, flags: JsonFlags) => {
        await withClient(flags, client => client.groups.delete(topic, group))
        if (flags.json === true) terminal.print(JSON.stringify({ deleted: group }))
        else terminal.note(`group ${group} of ${topic} is deleted`)
      },
    ),
  )
  return groups
}

function recordsCommand(terminal: Terminal): Command {
  return addKeyOptions(inGroup('records', 'list records that are handed out, waiting for a retry, or parked'))
    .addOption(
      new Option('--state <STATE>', 'only records in this state (default: all)').choices([
        'handedOut',
        'waiting',
        'parked',
      ]),
    )
    .option('--reason <TEXT>', 'only records that failed for this reason; # stands for any number')
    .option('-n, --count <N>', 'at most this many (default: all)', text => parseCount(text, '--count', 1))
    .action(async (topic: string, group: string, { state, reason, count, ...flags }: RecordsFlags) => {
      const wanted = { ...(state !== undefined && { state }), ...(reason !== undefined && { reason }), ...keyOf(flags) }
      const found = await withClient(flags, client => allPages(client, topic, group, wanted, count))
      if (flags.json === true) terminal.print(JSON.stringify(found))
      else printOpenRecords(terminal, found)
      if (found.nodesMissing.length > 0)
        throw new CliError(
          `a partition on node ${found.nodesMissing.join(', ')} does not answer: this list is incomplete`,
        )
    })
}

async function allPages(
  client: Client,
  topic: string,
  group: string,
  wanted: Pick<OpenRecordsOptions, 'state' | 'reason' | 'key'>,
  count: number = Number.POSITIVE_INFINITY,
): Promise<Omit<OpenRecordsPage, 'next' | 'partitions'>> {
  const records: OpenRecord[] = []
  const missing = new Set<number>()
  let reasons: OpenRecordsPage['reasons'] | undefined
  let after: OpenRecordsPage['next']
  do {
    const max = Math.min(1_000, count - records.length)
    const page = await client.groups.openRecords(topic, group, {
      ...wanted,
      max,
      partial: true,
      ...(after && { after }),
    })
    records.push(...page.records)
    for (const node of page.nodesMissing) missing.add(node)
    reasons ??= page.reasons
    after = page.next
  } while (after !== undefined && records.length < count)
  return { records, reasons, nodesMissing: [...missing] }
}

/** `groups.ensure` would wait for a broker that is down. */
const WITHOUT_WAITING = { connectTimeoutMs: 1 }

function createCommand(terminal: Terminal): Command {
  const command = inGroup('create', 'create a group, or name its settings as a worker does')
  return addLetterOptions(addFieldOptions(command, GROUP_FIELDS, GROUP_MEANINGS, true))
    .option('--pass-parked', GROUP_MEANINGS.passParked)
    .addOption(startOption())
    .addOption(orderOption())
    .action(async (topic: string, group: string, flags: CreateFlags) => {
      const { start } = flags
      const options = {
        ...namedFields(GROUP_FIELDS, flags),
        ...lettersOf(flags),
        ...(start !== undefined && { start: groupStart(start) }),
      }
      const created = await withClient(flags, client => client.groups.ensure(topic, group, options), WITHOUT_WAITING)
      if (flags.json === true) terminal.print(JSON.stringify({ topic, group, created }))
      else terminal.note(`group ${group} of ${topic} ${created ? 'is created' : 'exists'}`)
    })
}

function alterCommand(terminal: Terminal): Command {
  const command = inGroup('alter', 'change the retry settings, limits and dead letters of a group')
  return addLetterOptions(addFieldOptions(command, GROUP_FIELDS, GROUP_MEANINGS, false))
    .option('--no-dead-letters', 'send no more dead letters')
    .option('--pass-parked', GROUP_MEANINGS.passParked)
    .option('--no-pass-parked', 'let records that are parked from now on block their keys')
    .action(async (topic: string, group: string, flags: JsonFlags & LetterFlags) => {
      const settings = { ...namedFields(GROUP_FIELDS, flags), ...lettersOf(flags) }
      const altered = await withClient(flags, client => client.groups.alter(topic, group, settings))
      if (flags.json === true) terminal.print(JSON.stringify(altered))
      else printGroups(terminal, [altered])
    })
}

function seekCommand(terminal: Terminal): Command {
  return inGroup('seek', 'move a group forwards or backwards; records that workers hold are taken back')
    .addOption(
      new Option('--to <POSITION>', 'earliest, latest, an offset, a time (2026-11-21T08:00:00Z) or an age (90m)')
        .argParser(text => parseFrom(text, new Date(), '--to'))
        .makeOptionMandatory(),
    )
    .option('--partition <N>', 'only this partition', text => parseCount(text, '--partition', 0))
    .option('--skip', 'cancel the unfinished records before the position, except parked ones')
    .option('--dry-run', 'only show what would happen')
    .action(async (topic: string, group: string, flags: SeekFlags) => {
      const { to, partition, skip = false, dryRun = false } = flags
      if (typeof to === 'object' && 'offset' in to && partition === undefined)
        throw new CliError('--to OFFSET needs --partition: offsets count within a partition', EXIT.usage)
      const options = { skip, dryRun, ...(partition !== undefined && { partitions: [partition] }) }
      const sought = await withClient(flags, client => client.groups.seek(topic, group, to, options))
      if (flags.json === true) {
        terminal.print(JSON.stringify(sought))
        return
      }
      const columns = ['partition', 'from', 'to'].map(title => ({ title, align: 'right' as const }))
      const rows = sought.map(({ partition: number, from, to: now }) => [number, from, now].map(String))
      for (const line of tableLines(columns, rows)) terminal.print(line)
      const skipped = sought.reduce((sum, { skipped: records = 0 }) => sum + records, 0)
      if (skipped > 0) terminal.note(`unfinished records before that position that are cancelled: ${skipped}`)
      if (dryRun) terminal.note('nothing is changed yet: run it without --dry-run')
    })
}

/** Creates a command that applies to one record, one partition, or the whole topic. */
function ofRecords(name: string, description: string): Command {
  return inGroup(name, description)
    .option('--partition <N>', 'only this partition', text => parseCount(text, '--partition', 0))
    .option('--offset <N>', 'only this record', text => parseCount(text, '--offset', 0))
}

function recordsIn({ partition, offset, key }: Pick<ReleaseFlags, 'partition' | 'offset' | 'key'>): {
  readonly partition?: number
  readonly offsets?: readonly number[]
} {
  if (offset !== undefined && key !== undefined)
    throw new CliError('--offset names one record: leave out --key', EXIT.usage)
  if (offset !== undefined && partition === undefined)
    throw new CliError('--offset needs --partition: offsets count within a partition', EXIT.usage)
  return { ...(partition !== undefined && { partition }), ...(offset !== undefined && { offsets: [offset] }) }
}

function retryNowCommand(terminal: Terminal): Command {
  return addKeyOptions(ofRecords('retry-now', 'retry failed records immediately, skipping their backoff')).action(
    async (topic: string, group: string, flags: Omit<TakeBackFlags, 'worker'>) => {
      const { offsets = [], ...partition } = recordsIn(flags)
      const request = { topic, group, ...partition, offsets: offsets.map(BigInt) }
      const key = keyOf(flags)
      const retried =
        key.key === undefined
          ? (await change(clusterOf(flags), ConsoleService.method.retryNow, request)).retried
          : await withClient(flags, client => client.groups.retryNow(topic, group, { ...partition, ...key }))
      if (flags.json === true) terminal.print(JSON.stringify({ retried }))
      else terminal.note(`${retried === 1 ? '1 record is' : `${formatCount(retried)} records are`} due now`)
    },
  )
}

function takeBackCommand(terminal: Terminal): Command {
  return ofRecords('take-back', 'take records back from stuck workers, and hand them to others')
    .option('--worker <NAME>', 'only from this worker, as named by groups describe')
    .action(async (topic: string, group: string, { worker, ...flags }: TakeBackFlags) => {
      const options = recordsIn(flags)
      const taken = await withClient(flags, async client => {
        const members = worker === undefined ? [undefined] : await membersNamed(client, topic, group, worker)
        let records = 0
        for (const member of members)
          records += await client.groups.takeBack(topic, group, { ...options, ...(member !== undefined && { member }) })
        return records
      })
      if (flags.json === true) terminal.print(JSON.stringify({ taken }))
      else terminal.note(`${taken === 1 ? '1 record is' : `${formatCount(taken)} records are`} taken back`)
    })
}

/**
 * Returns the ids of all members with this worker name, which need not be unique.
 * @throws CliError if there is none
 */
async function membersNamed(client: Client, topic: string, group: string, name: string): Promise<readonly number[]> {
  const { partitions } = await client.groups.describe(topic, group)
  const members = partitions.flatMap(partition => partition.members)
  const found = members.filter(member => member.name === name || String(member.member) === name)
  if (found.length > 0) return [...new Set(found.map(({ member }) => member))]
  const known = [...new Set(members.map(member => member.name).filter(Boolean))].join(', ')
  throw new CliError(
    `--worker: ${group} has no worker ${JSON.stringify(name)}; there are ${known || 'none'}`,
    EXIT.usage,
  )
}

function releaseCommand(terminal: Terminal, name: string, description: string, drop: boolean): Command {
  return addKeyOptions(ofRecords(name, description))
    .option('--reason <TEXT>', 'only records that failed for this reason; # stands for any number')
    .option('--dry-run', 'only show what would happen')
    .option('-n, --count <N>', 'at most this many, the first ones', text => parseCount(text, '--count', 1))
    .action(async (topic: string, group: string, flags: ReleaseFlags) => {
      const { offset, reason, count, dryRun = false } = flags
      if (offset !== undefined && (reason !== undefined || count !== undefined))
        throw new CliError('--offset names one record: leave out --reason and --count', EXIT.usage)
      if (drop && reason === '') throw new CliError('--reason is empty: to drop all, leave it out', EXIT.usage)
      const chosen = {
        ...recordsIn(flags),
        ...keyOf(flags),
        ...(reason !== undefined && { reason }),
        ...(count !== undefined && { max: count }),
      }
      const release = { topic, group, drop, dryRun, chosen }
      const released = await withClient(flags, client => releaseParked(client, clusterOf(flags), terminal, release))
      if (flags.json === true) terminal.print(JSON.stringify({ released, ...(dryRun && { dryRun }) }))
      else {
        const are = released === 1 ? 'is' : 'are'
        const what = `${formatCounted(released, 'parked record')} ${dryRun ? 'would be' : are}`
        terminal.note(`${what} ${drop ? 'dropped' : 'handed out again'}`)
      }
    })
}
