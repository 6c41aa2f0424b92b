/** `millrace cluster accept`: lets the replicas of a stopped node take part again, at the risk of losing records. */
import { Command } from 'commander'
import { jsonOption } from '../../options/common-options.ts'
import { CliError } from '../../terminal/cli-error.ts'
import { EXIT } from '../../terminal/exit-code.ts'
import type { Terminal } from '../../terminal/terminal.ts'

interface AcceptFlags {
  readonly dataDir: string
  readonly olderFolder?: boolean
  readonly lostWrites?: boolean
  readonly json?: boolean
}

export function acceptCommand(terminal: Terminal): Command {
  return new Command('accept')
    .description('let a node take part although it has forgotten entries; acknowledged records may be lost')
    .requiredOption('--data-dir <DIR>', 'the data folder of the node, which must not run')
    .option('--older-folder', 'reopen the replicas of an older copy; each partition elects its newest log')
    .option('--lost-writes', 'elect leaders without the nodes that may have the lost writes')
    .addOption(jsonOption())
    .action((flags: AcceptFlags) => accept(terminal, flags))
}

async function accept(terminal: Terminal, { dataDir, olderFolder, lostWrites, json }: AcceptFlags): Promise<void> {
  if (olderFolder !== true && lostWrites !== true)
    throw new CliError('name the loss that you accept: --older-folder or --lost-writes', EXIT.usage)
  // Imported lazily, so that other commands start without loading the broker.
  const { acceptLoss, loadConfig } = await import('@millrace/broker')
  const accepted = await acceptLoss(loadConfig({ flags: { dataDir } }), { olderFolder, lostWrites })
  if (json === true) return terminal.print(JSON.stringify({ folder: dataDir, ...accepted }))
  const { reopened, withoutDoubt } = accepted
  if (reopened.length + withoutDoubt.length === 0)
    return terminal.print(`${dataDir} has no such replica; nothing was changed`)
  if (reopened.length > 0) terminal.print(`Raft groups whose replica runs again: ${reopened.join(', ')}`)
  if (withoutDoubt.length > 0) terminal.print(`Raft groups whose lost writes are given up: ${withoutDoubt.join(', ')}`)
  terminal.print(
    lostWrites === true
      ? 'Start the node. Offsets of lost records are used again.'
      : 'Start all nodes: each Raft group needs all its voters once. Offsets of lost records are used again.',
  )
}
