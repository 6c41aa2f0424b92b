/** `millrace whoami`: shows the identity as which the cluster authenticates the caller. */
import { ConsoleService } from '@millrace/proto'
import type { Command } from 'commander'
import type { ClusterTarget } from '../../cluster/cluster-target.ts'
import { ask } from '../../cluster/node-api.ts'
import { clusterCommand, clusterOf, type JsonFlags } from '../../options/common-options.ts'
import { printable } from '../../terminal/printable.ts'
import type { Terminal } from '../../terminal/terminal.ts'

export function whoamiCommand(terminal: Terminal): Command {
  return clusterCommand('whoami', 'show your identity, and when your token expires').action((flags: JsonFlags) =>
    printCaller(terminal, clusterOf(flags), flags.json === true),
  )
}

/** @throws MillraceError if the cluster rejects the caller */
export async function printCaller(terminal: Terminal, cluster: ClusterTarget, json: boolean): Promise<void> {
  const { identity, username, expireTime } = await ask(cluster, ConsoleService.method.describeCaller, {})
  const end = expireTime === undefined || expireTime === 0n ? null : new Date(Number(expireTime)).toISOString()
  if (json)
    return terminal.print(JSON.stringify({ identity: identity || null, username: username || null, expireTime: end }))
  if (identity === '') return terminal.print('anyone: this cluster has no authentication')
  terminal.print(`identity  ${printable(identity)}`)
  if (username !== '') terminal.print(`username  ${printable(username)}`)
  if (expireTime !== undefined) terminal.print(`ends      ${end ?? 'never'}`)
}
