/**
 * `millrace cluster recover`: turns one surviving data folder into a new cluster after the permanent loss of a
 * majority. The output is deliberately alarming.
 */
import type { Recovery } from '@millrace/broker'
import { Command } from 'commander'
import { jsonOption } from '../../options/common-options.ts'
import { mismatchLines } from '../../reports/result-mismatches.ts'
import { CliError } from '../../terminal/cli-error.ts'
import { EXIT } from '../../terminal/exit-code.ts'
import { formatCount } from '../../terminal/quantities.ts'
import { left, right, tableLines } from '../../terminal/table.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { newCertificates } from '../certificate-files.ts'

interface RecoverFlags {
  readonly dataDir: string
  readonly acceptDataLoss?: boolean
  readonly json?: boolean
}

export function recoverCommand(terminal: Terminal): Command {
  return new Command('recover')
    .description('after losing a majority, make one survivor a new cluster; data that only other nodes held is lost')
    .requiredOption('--data-dir <DIR>', 'the data folder of the survivor, which must not run')
    .option('--accept-data-loss', 'recover the node; without this, only show what the folder holds')
    .addOption(jsonOption())
    .action((flags: RecoverFlags) => recover(terminal, flags))
}

async function recover(terminal: Terminal, { dataDir, acceptDataLoss = false, json }: RecoverFlags): Promise<void> {
  // Imported lazily, so that other commands start without loading the broker.
  const { loadConfig, recoverNode } = await import('@millrace/broker')
  const recovery = await recoverNode(loadConfig({ flags: { dataDir } }), { acceptDataLoss })
  if (json === true) terminal.print(JSON.stringify({ folder: dataDir, ...recovery }))
  else printRecovery(terminal, dataDir, recovery)
  if (!acceptDataLoss) throw refusal(dataDir)
}

function refusal(dataDir: string): CliError {
  const advice = 'compare this with the other survivors and with your backups'
  return new CliError(
    `the node is not recovered yet: ${advice}, then run millrace cluster recover --data-dir ${dataDir} --accept-data-loss`,
    EXIT.usage,
  )
}

function printRecovery(terminal: Terminal, dataDir: string, recovery: Recovery): void {
  const { nodeId, oldClusterId, otherNodes } = recovery
  const others = otherNodes.length === 0 ? 'no other nodes' : `nodes ${otherNodes.join(', ')}`
  terminal.print(`${dataDir}: node ${nodeId} of cluster ${oldClusterId}, which had ${others} besides`)
  terminal.print('')
  for (const line of groupTable(terminal, recovery)) terminal.print(line)
  terminal.print('')
  for (const line of WHAT_MAY_BE_LOST) terminal.print(line)
  for (const line of [...mismatchLines(recovery.mismatches, recovery.lostForks), ...unreconciledLines(recovery)])
    terminal.print(line)
  if (recovery.clusterId !== undefined) for (const line of nextSteps(recovery)) terminal.print(line)
}

const WHAT_MAY_BE_LOST = [
  'known: committed, as far as this folder knows; these records are kept.',
  'unknown: written here, and perhaps never acknowledged; they are kept too, and count as committed from now on.',
  'Acknowledged records that never reached this disk cannot be listed. They are lost, and their',
  'offsets will be reused.',
]

function groupTable(terminal: Terminal, { groups }: Recovery): string[] {
  return tableLines(
    [
      ...left('partition'),
      ...right('known', 'unknown'),
      ...left('newest entry'),
      ...right('term and index'),
      ...left(''),
    ],
    groups.map(group => {
      const name = group.topic === '' ? '(catalogue)' : `${group.topic}/${group.partition}`
      if (group.state !== 'log') return [name, '', '', '', '', terminal.paint('red', lossOf(group))]
      const { firstOffset, committedOffset, nextOffset, lastTimestamp, lastTerm, lastIndex, kept } = group
      const records = (count: number): string => (group.topic === '' ? '' : formatCount(count))
      return [
        name,
        records(committedOffset - (kept?.endOffset ?? firstOffset) + (kept?.records ?? 0)),
        records(nextOffset - committedOffset),
        lastTimestamp === 0 ? '-' : new Date(lastTimestamp).toISOString(),
        `${lastTerm} ${lastIndex}`,
        terminal.paint('red', damageOf(group)),
      ]
    }),
  )
}

type Group = Recovery['groups'][number]

function lossOf(group: Exclude<Group, { readonly state: 'log' }>): string {
  switch (group.state) {
    case 'refused':
      return `lost: ${group.reason}`
    case 'empty':
      return 'no entry ever reached this disk: starts empty'
    case 'elsewhere':
      return 'lost: its replicas were on other nodes only'
  }
}

function damageOf({ goneUpTo, damaged, kept }: Extract<Group, { readonly state: 'log' }>): string {
  const gone = goneUpTo === undefined ? [] : [`entries up to ${goneUpTo} were on this disk once and are gone`]
  const ranges = damaged.map(([first, last]) => `entries ${first} to ${last} are permanently unreadable`)
  const files = kept?.damaged.map(
    ([first, last]) => `the kept files of offsets ${first} to ${last} are damaged or missing`,
  )
  return [...gone, ...(files ?? []), ...ranges].join('; ')
}

function unreconciledLines({ groups, unreconciled }: Recovery): string[] {
  return groups
    .filter(({ group }) => unreconciled.includes(group))
    .map(({ topic, partition }) => `not reconciled: ${topic}/${partition} has entries that cannot be read or applied`)
}

function nextSteps({ nodeId, clusterId, record, otherNodes }: Recovery): string[] {
  return [
    '',
    `Done: node ${nodeId} is alone in the new cluster ${clusterId ?? ''}; ${record ?? ''} in the folder says what was done.`,
    `1. In its config file leave only node ${nodeId} in cluster.nodes. If it has tls.cert, ${newCertificates(clusterId ?? '')}. Then millrace serve.`,
    `2. Never start ${otherNodes.length === 0 ? 'a copy of this folder' : `nodes ${otherNodes.join(', ')}`} with old data where clients can connect: that is a separate cluster now.`,
    '3. Make a backup now: this node holds the only copy. Then add nodes to regain replication.',
  ]
}
