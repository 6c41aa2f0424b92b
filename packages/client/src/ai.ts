/** Resumable chats for the AI SDK. This module uses only web standards, so it takes a client of `millrace` or `millrace/web`. */
import { checkNumber, checkOptions, MillraceError } from '@millrace/record'
import type { UIMessage } from 'ai'
import type { Client } from './client.ts'
import { Chats } from './features/chats/chats.ts'
import { VALUES } from './features/chats/stored-values.ts'

export type { Answer, AnswerCall } from './features/chats/answer-writer.ts'
export type { Chats } from './features/chats/chats.ts'
export type { OwnerChats, SendOptions } from './features/chats/owner-chats.ts'

/** Options of `createChats()`. */
export interface ChatsOptions {
  /** A topic with `keys`. Default `chats`. */
  readonly topic?: string | undefined
  /** Pages learn of a crashed server after this time, and an outage of the cluster may last this long. Default 45 s. */
  readonly leaseMs?: number | undefined
  /** An answer fails after this time without a chunk, so allow for your slowest tool. Default 2 minutes. */
  readonly silenceMs?: number | undefined
  /** A larger request is refused with 413. Default 32 MiB. */
  readonly requestBytesMax?: number | undefined
  /** Gets the errors of answers, which outlive their requests. Default `console.error`. */
  readonly onError?: ((error: unknown) => void) | undefined
}

/**
 * Stores the chats of the AI SDK's `useChat` in a topic, so that their answers survive reloads and deploys.
 *
 * @example
 * const chats = createChats(client)
 * const messages = await chats.of('user-7').messages('chat-1')
 * @param client an answer outlasts an outage of the cluster for its `appendTimeoutMs`
 * @throws INVALID_ARGUMENT naming the option
 */
export function createChats<M extends UIMessage = UIMessage>(client: Client, options: ChatsOptions = {}): Chats<M> {
  checkOptions('createChats()', options, ['topic', 'leaseMs', 'silenceMs', 'requestBytesMax', 'onError'])
  const {
    topic = 'chats',
    leaseMs = 45_000,
    silenceMs = 120_000,
    requestBytesMax = 32 * 1_048_576,
    onError = logError,
  } = options
  if (typeof client?.topic !== 'function')
    throw new MillraceError('INVALID_ARGUMENT', 'client: must be the result of connect()')
  if (typeof onError !== 'function') throw new MillraceError('INVALID_ARGUMENT', 'onError: must be a function')
  const handle = client.topic(topic, { value: VALUES })
  return new Chats({
    stream: name => handle.stream(name),
    leaseMs: checkNumber('leaseMs', leaseMs),
    silenceMs: checkNumber('silenceMs', silenceMs),
    requestBytesMax: checkNumber('requestBytesMax', requestBytesMax),
    onError(error) {
      try {
        onError(error)
      } catch (thrown) {
        // Nobody awaits an answer, so this would end the process.
        logError(thrown)
      }
    },
  })
}

function logError(error: unknown): void {
  // biome-ignore lint/suspicious/noConsole: a failed answer must show without any set-up.
  console.error('millrace: an answer has failed:', error)
}
