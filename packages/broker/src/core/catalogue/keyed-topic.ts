/** Checks that a topic has an index by key, for the calls that need one. */
import { TopicConfigSchema } from '@millrace/proto'
import { LIMITS, MillraceError } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { catchUp, findTopic } from './topic-lookup.ts'

/**
 * Resolves if the topic has `keys`, also if it got them on another node just before the call. Then every node of the cluster
 * understands keys in requests, so they may be forwarded.
 *
 * @throws MillraceError UNSUPPORTED, naming the nodes to upgrade or the command that sets `keys`; as `findTopic`
 */
export async function requireKeys(
  context: Pick<BrokerContext, 'topics' | 'nodeId' | 'stopping'>,
  { name, id, config }: TopicInfo,
): Promise<void> {
  if (config.keys === true) return
  await catchUp(context)
  const current = await findTopic(context, name, BigInt(id))
  if (current.config.keys === true) return
  context.topics.level.assert(TopicConfigSchema.field.keys)
  const message = `topic ${name} has no index by key; give it one with: millrace topics alter ${name} --keys`
  throw new MillraceError('UNSUPPORTED', message, { details: { topic: name } })
}

/** Checks a key that is looked for. @throws MillraceError INVALID_ARGUMENT if no record can have it */
export function checkKey({ length }: Uint8Array): void {
  const max = LIMITS.keyBytesMax
  if (length <= max) return
  throw new MillraceError('INVALID_ARGUMENT', `key: ${length} bytes are above the limit of ${max} (keyBytesMax)`, {
    details: { limit: 'keyBytesMax', size: length, max },
  })
}
