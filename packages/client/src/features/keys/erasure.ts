/** The calls that erase a key. */

import { ERASE_LIMIT_MS, type ErasureStatus, erasureStatus } from '@millrace/proto'
import { checkOptions, MillraceError } from '@millrace/record'
import { type ClusterDirectory, probeNode } from '../../cluster/cluster-directory.ts'
import { isFromBroker, rpcError } from '../../transport/rpc-error.ts'

export interface EraseOptions {
  /** Starts purging the key's bytes immediately, instead of batching erasures for half of `eraseWithinMs`. */
  readonly now?: boolean | undefined
  readonly signal?: AbortSignal | undefined
}

export interface ErasedKey {
  readonly topic: string
  readonly key: Uint8Array
}

export function checkEraseOptions(options: EraseOptions): void {
  checkOptions('erase()', options, ['now', 'signal'])
  if (typeof (options.now ?? false) !== 'boolean')
    throw new MillraceError('INVALID_ARGUMENT', 'now: must be true or false')
}

export async function eraseKey(
  directory: ClusterDirectory,
  target: ErasedKey,
  { now = false, signal }: EraseOptions,
): Promise<void> {
  const erase = (): Promise<void> =>
    directory.change(async (connection, call) => {
      // Probe first, so that a stalled node does not use up the long erase timeout.
      await probeNode(connection, call)
      await connection.log.erase({ ...target, now }, { ...call, timeoutMs: ERASE_LIMIT_MS }).catch(explainOlderNode)
    }, signal)
  await directory.runQueuedForTopic(target.topic, erase, signal)
}

export async function describeErasure(
  directory: ClusterDirectory,
  target: ErasedKey,
  signal: AbortSignal | undefined,
): Promise<ErasureStatus> {
  const describe = (): Promise<ErasureStatus> =>
    directory.call(({ log }, call) => log.describeErasure(target, call).then(erasureStatus, explainOlderNode), signal)
  return await directory.runQueuedForTopic(target.topic, describe, signal)
}

function explainOlderNode(cause: unknown): never {
  if (isFromBroker(cause) || rpcError(cause, 'sent').code !== 'UNSUPPORTED') throw cause
  throw new MillraceError('UNSUPPORTED', 'a node does not support erasing: upgrade all nodes of the cluster', { cause })
}
