/** Propagates a change of a topic or its consumer groups to the other nodes before it is acknowledged. */
import { TopicService } from '@millrace/proto'
import { toMillraceError } from '../../base/support/connect-error.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { PeerClients } from '../cluster/node-directory.ts'
import { otherNodes } from '../cluster/other-nodes.ts'

/** How long a catalogue change waits for the other nodes to apply it. */
const ANNOUNCE_TIMEOUT_MS = 1_000

/**
 * Call on the catalogue leader. Resolves when every connected node has caught up with the catalogue, so that none
 * appends to a deleted topic or hands out records of a paused consumer group.
 */
export async function announceChange(context: BrokerContext, topic: string): Promise<void> {
  const { forwarder } = context
  // Ignore failures: the change is committed, and an unresponsive node catches up later.
  await Promise.allSettled(otherNodes(context).map(node => forwarder.run(node, clients => catchUp(clients, topic))))
}

/** Makes another node catch up with the catalogue, as a side effect of DescribeTopic. */
async function catchUp({ call }: PeerClients, name: string): Promise<void> {
  try {
    await call(TopicService.method.describeTopic, { name }, { timeoutMs: ANNOUNCE_TIMEOUT_MS })
  } catch (error) {
    if (toMillraceError(error).code !== 'UNKNOWN_TOPIC') throw error
  }
}
