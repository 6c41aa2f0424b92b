/** Tells the console who the caller is and which actions it may offer. */
import { type ConsoleService, Permission } from '@millrace/proto'
import { wallMs } from '@millrace/record/real-timers'
import { usernameOf } from '../../access/caller.ts'
import type { Handler } from '../../core/cluster/node-call.ts'

const { APPEND, READ, CONSUME, MANAGE, ERASE, MONITOR, ADMINISTER } = Permission

export const describeCaller: Handler<typeof ConsoleService.method.describeCaller> = (
  context,
  { topic, group },
  { access },
) => {
  // The console is in use, so start collecting history for its charts.
  context.features.console.watch()
  const { directory, nodeId, settings, version } = context
  const { label, traceUrl } = settings.console
  return {
    identity: access?.identity ?? '',
    username: access === undefined ? '' : usernameOf(access.caller),
    permissions: [APPEND, READ, CONSUME, MANAGE, ERASE, MONITOR, ADMINISTER].filter(
      permission => access?.may(permission, topic, group) ?? true,
    ),
    label,
    traceUrl,
    now: BigInt(wallMs()),
    expireTime: BigInt(access?.expireTimeMs ?? 0),
    node: nodeId,
    version,
    clientUrls: directory.nodes.map(({ clientUrl }) => clientUrl),
  }
}
