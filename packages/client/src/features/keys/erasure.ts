/** The calls that erase keys. */

import { ERASE_LIMIT_MS, type ErasureStatus, type ErasureSteps, eraseInBatches, erasureStatus } from '@millrace/proto'
import { checkOptions, MillraceError, partlyDone } from '@millrace/record'
import { toCaller } from '../../base/caller-error.ts'
import { withOutcome } from '../../base/with-outcome.ts'
import { probeNode } from '../../cluster/any-call.ts'
import type { ClusterDirectory } from '../../cluster/cluster-directory.ts'
import { retryWrite } from '../../cluster/retry.ts'
import type { ReaderContext } from '../../reader/reader-context.ts'
import type { Connection } from '../../transport/connection.ts'
import { isFromBroker, rpcError } from '../../transport/rpc-error.ts'

/** Options of `topic.erase()` and `stream.erase()`. */
export interface EraseOptions {
  /** Starts purging the key's bytes immediately, instead of batching erasures for half of `eraseWithinMs`. */
  readonly now?: boolean | undefined
  /** Cancels the call, which then rejects with CANCELLED. The erasure may still take effect. */
  readonly signal?: AbortSignal | undefined
}

/** The argument of `topic.eraseAll()`. */
export interface EraseAllInput extends EraseOptions {
  /**
   * The first bytes of the keys, as they are stored; a string is encoded as UTF-8. It must not be empty. End it with a
   * separator, since `c-4` also matches `c-42`.
   */
  readonly prefix: string | Uint8Array
}

/** The result of erasing a key or a stream. */
export interface EraseResult {
  /**
   * Whether the key had a record that was not erased yet, a scheduled record or a waiting flow. False may mean a
   * misspelled key. Undefined if that is unknown: an earlier node took part, or a first attempt may have erased the key.
   */
  readonly found: boolean | undefined
}

/** The intersection with `void` keeps a call assignable to `Promise<void>`, the type that earlier versions returned. */
export type EraseReply = EraseResult & ReturnType<() => void>

export interface ErasedKey {
  readonly topic: string
  readonly key: Uint8Array
}

type Signal = AbortSignal | undefined

export function checkEraseOptions(options: EraseOptions): void {
  checkOptions('erase()', options, ['now', 'signal'])
  checkNow(options)
}

/** @returns a copy of the prefix */
export function checkedPrefix(input: EraseAllInput): Uint8Array {
  checkOptions('eraseAll()', input, ['prefix', 'now', 'signal'])
  const prefix: unknown = input?.prefix
  const bytes = typeof prefix === 'string' ? new TextEncoder().encode(prefix) : prefix
  if (!(bytes instanceof Uint8Array) || bytes.length === 0)
    throw new MillraceError('INVALID_ARGUMENT', 'prefix: must be a string or bytes, and not empty')
  checkNow(input)
  return new Uint8Array(bytes)
}

function checkNow({ now }: EraseOptions): void {
  if (typeof (now ?? false) !== 'boolean') throw new MillraceError('INVALID_ARGUMENT', 'now: must be true or false')
}

export async function eraseKey(
  directory: ClusterDirectory,
  target: ErasedKey,
  { now = false, signal }: EraseOptions,
): Promise<EraseReply> {
  const attempt = keyEraser(directory, target, now)
  return await directory.runQueuedForTopic(target.topic, () => attempt(signal), signal)
}

/**
 * Like {@link eraseKey}, with retries as for other changes of a stream. Its time limit begins after the queue.
 *
 * @param options its signal only ends the wait in the queue, so that no later change overtakes a call in flight
 * @param closed ends the call at any time
 */
export async function eraseStream(
  context: ReaderContext,
  target: ErasedKey,
  { now = false, signal }: EraseOptions,
  closed: AbortSignal,
): Promise<EraseReply> {
  const { directory } = context
  const erase = (): Promise<EraseReply> => retried(context, [closed], keyEraser(directory, target, now))
  return await directory.runQueuedForTopic(target.topic, erase, signal ? AbortSignal.any([signal, closed]) : closed)
}

/** @returns the number of erased keys */
export async function eraseAllKeys(
  context: ReaderContext,
  { topic, prefix }: { readonly topic: string; readonly prefix: Uint8Array },
  { now = false, signal }: EraseOptions,
): Promise<number> {
  const { directory, closed } = context
  const step = <R>(attempt: (signal: AbortSignal) => Promise<R>): Promise<R> =>
    directory.runQueuedForTopic(topic, () => retried(context, [signal, closed], attempt), signal)
  const steps: ErasureSteps = {
    list: cursor =>
      step(signal =>
        directory.call(
          ({ log }, call) => log.listErasable({ topic, prefix, cursor }, call).catch(explainOlderNode),
          signal,
        ),
      ).catch((error: MillraceError) => Promise.reject(withOutcome(error, 'not_stored'))),
    erase: batch =>
      step(signal => longChange(directory, (log, call) => log.eraseKeys({ topic, ...batch }, call), signal)),
    partlyDone: (cause, advice) => (cause instanceof MillraceError ? partlyDone(cause, advice) : cause),
  }
  return await eraseInBatches(steps, now).catch(toCaller)
}

/** @returns a function that makes one attempt to erase the key */
function keyEraser(
  directory: ClusterDirectory,
  target: ErasedKey,
  now: boolean,
): (signal: Signal) => Promise<EraseReply> {
  let sent = 0
  const send: Send<{ readonly found?: boolean | undefined }> = (log, call) => {
    sent++
    return log.erase({ ...target, now }, call)
  }
  return async signal => {
    const { found } = await longChange(directory, send, signal)
    return { found: found === false && sent > 1 ? undefined : found } as EraseReply
  }
}

type Send<R> = (
  log: Connection['log'],
  call: { readonly signal: AbortSignal; readonly timeoutMs: number },
) => Promise<R>

function longChange<R>(directory: ClusterDirectory, send: Send<R>, signal: Signal): Promise<R> {
  return directory.change(async (connection, call) => {
    // Probe first, so that a stalled node does not use up the long erase timeout.
    await probeNode(connection, call)
    return await send(connection.log, { ...call, timeoutMs: ERASE_LIMIT_MS }).catch(explainOlderNode)
  }, signal)
}

function retried<R>(
  { now }: ReaderContext,
  signals: readonly Signal[],
  attempt: (signal: AbortSignal) => Promise<R>,
): Promise<R> {
  const deadline = now() + ERASE_LIMIT_MS
  const timeoutError = (cause: MillraceError | undefined): MillraceError => {
    const message = `erasing: no answer within ${ERASE_LIMIT_MS} ms`
    return new MillraceError('APPEND_TIMEOUT', cause ? `${message}: ${cause.message}` : message, { cause })
  }
  return retryWrite({ leftMs: () => deadline - now(), timeoutError, signals }, ({ write, signal }) =>
    write(() => attempt(signal)),
  )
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
