/**
 * `millrace cluster lost-range`: abandons records that no replica can read, or skips an entry that none can apply. The
 * output is deliberately alarming.
 */
import { ClusterService, type GiveUpRangeResponse, type HeldJobs } from '@millrace/proto'
import { Command, Option } from 'commander'
import { change } from '../../cluster/node-api.ts'
import { addClusterOptions, type ClusterFlags, clusterOf, jsonOption, parseNode } from '../../options/common-options.ts'
import { CliError } from '../../terminal/cli-error.ts'
import { EXIT } from '../../terminal/exit-code.ts'
import { formatCount, parseCount } from '../../terminal/quantities.ts'
import type { Terminal } from '../../terminal/terminal.ts'

interface LostRangeFlags extends ClusterFlags {
  readonly json?: boolean
  readonly without: readonly number[]
  readonly acceptDataLoss?: boolean
  readonly resume?: boolean
}

/** Timeout for abandoning entries: enough for the leader to query every replica and commit the decision. */
const TIMEOUT_MS = 30_000

export function lostRangeCommand(terminal: Terminal): Command {
  return addClusterOptions(
    new Command('lost-range')
      .description(
        'abandon records that are damaged on every replica, or the entry at which a partition has halted, so that it continues',
      )
      .argument('<TOPIC>', 'name of the topic')
      .argument('<PARTITION>', 'number of the partition', (text: string) => parseCount(text, 'PARTITION', 0))
      .addOption(
        new Option('--without <NODE>', 'do not query this permanently lost node; repeatable')
          .argParser((text: string, sofar: readonly number[]) => [...sofar, parseNode(text)])
          .default([], 'none'),
      )
      .option('--accept-data-loss', 'abandon the data; without this, only show what would be lost')
      .addOption(
        new Option('--resume', 'let the jobs, scheduled records and flows that were held continue').conflicts([
          'acceptDataLoss',
          'without',
        ]),
      )
      .addOption(jsonOption()),
  ).action((topic: string, partition: number, flags: LostRangeFlags) =>
    (flags.resume === true ? resume : lostRange)(terminal, topic, partition, flags),
  )
}

async function resume(terminal: Terminal, topic: string, partition: number, flags: LostRangeFlags): Promise<void> {
  const request = { topic, partition, resume: true }
  const { held } = await change(clusterOf(flags), ClusterService.method.giveUpRange, request, TIMEOUT_MS)
  const resumed = held !== undefined
  if (flags.json === true) terminal.print(JSON.stringify({ topic, partition, resumed }))
  else
    terminal.print(
      `${topic}/${partition}: ${resumed ? 'jobs, scheduled records and flows continue' : 'nothing is held'}`,
    )
}

async function lostRange(terminal: Terminal, topic: string, partition: number, flags: LostRangeFlags): Promise<void> {
  const { without, acceptDataLoss = false } = flags
  const request = { topic, partition, without: [...without], acceptDataLoss }
  const given = await change(clusterOf(flags), ClusterService.method.giveUpRange, request, TIMEOUT_MS)
  if (flags.json === true)
    terminal.print(JSON.stringify({ topic, partition, ...jsonOf(given), givenUp: acceptDataLoss }))
  else if (given.haltReason !== '') printEntry(terminal, `${topic}/${partition}`, given, acceptDataLoss)
  else printRange(terminal, `${topic}/${partition}`, given, acceptDataLoss)
  if (flags.json !== true && given.held !== undefined) printHeld(terminal, topic, partition, given.held, acceptDataLoss)
  if (!acceptDataLoss) throw refusal(topic, partition, without, given)
}

function jsonOf({ firstOffset, nextOffset, entries, haltReason, held }: GiveUpRangeResponse): object {
  return {
    firstOffset: Number(firstOffset),
    nextOffset: Number(nextOffset),
    firstEntry: Number(entries?.first ?? 0n),
    lastEntry: Number(entries?.last ?? 0n),
    ...(haltReason !== '' && { haltReason }),
    ...(held !== undefined && {
      held: {
        groups: held.groups.map(({ name, offset }) => ({ name, offset: Number(offset) })),
        scheduledRecords: Number(held.scheduledRecords),
        waitingFlows: Number(held.waitingFlows),
      },
    }),
  }
}

function printHeld(terminal: Terminal, topic: string, partition: number, held: HeldJobs, isGivenUp: boolean): void {
  const what = `The partition's jobs, scheduled records and flows ${isGivenUp ? 'are' : 'will be'} held, because work may repeat.`
  terminal.print(terminal.paint('red', what))
  for (const { name, offset } of held.groups) {
    const seek = `millrace groups seek ${topic} ${name} --partition ${partition} --to OFFSET`
    terminal.print(`  Group ${name} returns to offset ${offset}. To skip jobs that were done: ${seek}`)
  }
  if (held.scheduledRecords > 0n)
    terminal.print(
      `  ${held.scheduledRecords} scheduled records may have been released or cancelled: millrace schedules list ${topic}`,
    )
  if (held.waitingFlows > 0n)
    terminal.print(`  ${held.waitingFlows} waiting flows may have ended: millrace flows list ${topic}`)
  terminal.print(`Seek or cancel what was done, then run millrace cluster lost-range ${topic} ${partition} --resume`)
}

function printRange(terminal: Terminal, name: string, given: GiveUpRangeResponse, isGivenUp: boolean): void {
  const { firstOffset, nextOffset, entries } = given
  const records = formatCount(Number(nextOffset - firstOffset))
  const what = `${name}: ${records} records, from offset ${firstOffset} to before ${nextOffset}`
  terminal.print(terminal.paint('red', `${what} (entries ${entries?.first ?? 0n} to ${entries?.last ?? 0n})`))
  for (const line of isGivenUp ? GIVEN_UP : WHAT_IS_LOST) terminal.print(line)
}

function printEntry(terminal: Terminal, name: string, given: GiveUpRangeResponse, isGivenUp: boolean): void {
  terminal.print(
    terminal.paint('red', `${name}: no replica can apply entry ${given.entries?.first}: ${given.haltReason}`),
  )
  for (const line of isGivenUp ? ['The entry is skipped: the partition continues after it.'] : WHAT_A_SKIP_COSTS)
    terminal.print(line)
}

const WHAT_A_SKIP_COSTS = [
  'Skipping keeps all records, but loses any other effect of the entry, such as a scheduled record. The partition forgets',
  'its producers and record ids, so retried appends may be stored twice. Consumer groups may handle records again.',
]

const WHAT_IS_LOST = [
  'No queried replica can read any record of this range. The records were acknowledged, and are lost.',
  'The partition continues after them, with the same offsets. It forgets its producers: each starts a new epoch, and the',
  'outcome of an earlier append that is retried is unknown. Reads of the range get RANGE_DAMAGED, with the offset to resume at.',
  'Record ids are forgotten too, so a repeated id is stored again. If the range blocks the partition, all later schedules,',
  'cancellations and releases of scheduled records are undone: check them afterwards with millrace schedules list.',
  'Consumer groups then repeat the later jobs and their results, and waiting flows may need millrace flows finish.',
  'Otherwise they restart at their first unfinished record, and repeat the jobs after it.',
  'There may be more ranges. Once one is abandoned, keys and streams may be unavailable until all are.',
]

const GIVEN_UP = [
  'The records are abandoned: the partition continues after them. Keep the data folders: they still hold the damaged data.',
  'Run the command again: it handles one range at a time, and keys and streams need every damaged range resolved.',
]

function refusal(topic: string, partition: number, without: readonly number[], given: GiveUpRangeResponse): CliError {
  const nodes = without.map(node => ` --without ${node}`).join('')
  const first =
    given.haltReason === ''
      ? 'start every node that may still have them, then'
      : 'a version that can apply the entry loses nothing. If you cannot wait for one,'
  return new CliError(
    `nothing was changed: ${first} run millrace cluster lost-range ${topic} ${partition}${nodes} --accept-data-loss`,
    EXIT.usage,
  )
}
