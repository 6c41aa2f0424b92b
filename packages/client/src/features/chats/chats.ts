/** The chats of one topic. Every route needs an owner, so that no route can be written without a decision on access. */
import { checkNumber, checkOptions, MillraceError } from '@millrace/record'
import type { UIMessage } from 'ai'
import type { Client } from '../../client.ts'
import { type ChatsContext, type ChatsOptions, OwnerChats } from './owner-chats.ts'
import { VALUES } from './stored-values.ts'

/** Together with a chat's id and an answer's, this fits the name of a stream. */
const FOLDER_LENGTH_MAX = 320

/** The stored chats of an application. `M` is its type of messages. */
export class Chats<M extends UIMessage = UIMessage> {
  readonly #context: ChatsContext
  readonly #running = new Set<Promise<unknown>>()

  /** Use `createChats()`. */
  constructor(context: Omit<ChatsContext, 'track'>) {
    const track = <T>(work: Promise<T>): Promise<T> => {
      this.#running.add(work)
      return work.finally(() => this.#running.delete(work))
    }
    this.#context = { ...context, track }
  }

  /**
   * The chats of one owner.
   *
   * @param owner the id of the signed-in user or team, from your session and never from the request's path or body
   * @throws INVALID_ARGUMENT unless it is a text, so a missing session opens nothing
   */
  of(owner: string): OwnerChats<M> {
    const folder = typeof owner === 'string' && owner.isWellFormed() ? encodeURIComponent(owner) : ''
    if (/^\.{0,2}$/.test(folder) || folder.length > FOLDER_LENGTH_MAX)
      throw new MillraceError(
        'INVALID_ARGUMENT',
        `owner: must be the id of the signed-in user, with at most ${FOLDER_LENGTH_MAX} characters as a part of a URL`,
      )
    return new OwnerChats(this.#context, folder)
  }

  /** Resolves when this process writes no answer. Await it at SIGTERM, before closing the client. */
  async finished(): Promise<void> {
    while (this.#running.size > 0) await Promise.allSettled(this.#running)
  }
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
  return new Chats({
    topic: client.topic(topic, { value: VALUES }),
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
