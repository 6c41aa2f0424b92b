/** `millrace cluster add-node`, `replace-node` and `remove-node`: change the membership of a running cluster. */
import { ClusterService } from '@millrace/proto'
import { Command, Option } from 'commander'
import type { ClusterTarget } from '../../cluster/cluster-target.ts'
import { type MemberProgress, memberProgress } from '../../cluster/member-progress.ts'
import { change } from '../../cluster/node-api.ts'
import { watchCluster } from '../../cluster/watch-cluster.ts'
import { addClusterOptions, type ClusterFlags, clusterOf, parseNode } from '../../options/common-options.ts'
import type { Terminal } from '../../terminal/terminal.ts'

interface MemberOptions extends ClusterFlags {
  readonly wait: boolean
}

export function memberCommands(terminal: Terminal): readonly Command[] {
  return [
    memberCommand('add-node', 'admit a new node to the cluster, and wait until it has joined', (node, options) =>
      admit(terminal, node, false, options),
    ),
    memberCommand(
      'replace-node',
      'replace the lost data folder of a node with an empty one, and wait until it has caught up',
      (node, options) => admit(terminal, node, true, options),
    ),
    memberCommand(
      'remove-node',
      'move the replicas of a node to other nodes, and wait until it can be switched off',
      (node, options) => remove(terminal, node, options),
    ),
  ]
}

type Action = (node: number, options: MemberOptions) => Promise<void>

function memberCommand(name: string, description: string, action: Action): Command {
  return addClusterOptions(
    new Command(name)
      .description(description)
      .argument('<NODE>', 'number of the node', parseNode)
      .addOption(new Option('--no-wait', 'only start the change; the cluster continues in the background')),
  ).action(action)
}

async function admit(terminal: Terminal, node: number, replace: boolean, options: MemberOptions): Promise<void> {
  const cluster = clusterOf(options)
  await change(cluster, ClusterService.method.admitNode, { node, replace })
  const whose = replace ? 'with an empty data folder' : 'on its machine'
  const start = `millrace init --join ${cluster.urls[0]}, then millrace serve`
  terminal.note(`node ${node} may join; ${whose}: ${start}, unless it is already waiting`)
  if (!options.wait) return
  await watch(cluster, node, terminal, ({ admits, groups, settled }) => {
    if (admits) return 'waits for the node to join'
    return settled < groups ? `${settled} of ${groups} replicas have caught up` : undefined
  })
  terminal.note(`node ${node} takes part in all its groups`)
}

async function remove(terminal: Terminal, node: number, options: MemberOptions): Promise<void> {
  const cluster = clusterOf(options)
  await change(cluster, ClusterService.method.removeNode, { node })
  if (!options.wait) return terminal.note(`node ${node} is being removed; leave it running`)
  await watch(cluster, node, terminal, ({ groups }) =>
    groups > 0 ? `${groups} groups have a replica there; leave it running` : undefined,
  )
  terminal.note(`node ${node} is removed: stop it; its data folder is not needed any more`)
}

/** Prints the progress of a node's membership change until `describe` returns undefined. */
function watch(
  cluster: ClusterTarget,
  node: number,
  terminal: Terminal,
  describe: (progress: MemberProgress) => string | undefined,
): Promise<void> {
  return watchCluster(cluster, terminal, (members, statuses) => {
    const text = describe(memberProgress(members, statuses, node))
    return text && `node ${node}: ${text}`
  })
}
