/** Appends that a node issues on its own behalf. */
import { performance } from '@millrace/record/real-timers'
import type { AppendBatch, Appended } from '@millrace/topics'
import { findTopic } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { appendToLeader } from './append-router.ts'

/** Appends to a partition, whichever node leads it. */
export async function appendAsNode(
  context: BrokerContext,
  name: string,
  partition: number,
  batch: AppendBatch,
): Promise<Appended> {
  const topic = await findTopic(context, name, 0n, partition)
  const deadline = performance.now() + context.settings.appendTimeoutMs
  return appendToLeader(context, topic, partition, batch, { forwarded: false, deadline, signal: context.stopping })
}
