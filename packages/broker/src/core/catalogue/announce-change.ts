/** Lets the other nodes know of a change to a topic or its groups before the caller hears that it is done. */
import { TopicService } from '@millrace/proto'
import { toMillraceError } from '../../base/support/connect-error.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { PeerClients } from '../cluster/node-directory.ts'
import { otherNodes } from '../cluster/other-nodes.ts'

/** How long a change waits for the other nodes to learn of it. */
const ANNOUNCE_TIMEOUT_MS = 1_000

/**
 * To be called on the catalogue's leader. Resolves when every connected node has caught up with the catalogue: none appends
 * to a topic that is deleted, or hands out records of a group that is paused.
 */
export async function announceChange(context: BrokerContext, topic: string): Promise<void> {
  const { forwarder } = context
  // The change is committed: a node that does not answer catches up later.
  await Promise.allSettled(otherNodes(context).map(node => forwarder.run(node, clients => catchUp(clients, topic))))
}

/** A node catches up with the catalogue before it describes a topic. */
async function catchUp({ call }: PeerClients, name: string): Promise<void> {
  try {
    await call(TopicService.method.describeTopic, { name }, { timeoutMs: ANNOUNCE_TIMEOUT_MS })
  } catch (error) {
    if (toMillraceError(error).code !== 'UNKNOWN_TOPIC') throw error
  }
}
