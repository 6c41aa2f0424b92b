/** The chats of one topic. Every route needs an owner, so that no route can be written without a decision on access. */
import { MillraceError } from '@millrace/record'
import type { UIMessage } from 'ai'
import { type ChatsContext, OwnerChats } from './owner-chats.ts'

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
    return new OwnerChats(this.#context, owner)
  }

  /** Resolves when this process writes no answer. Await it at SIGTERM, before closing the client. */
  async finished(): Promise<void> {
    while (this.#running.size > 0) await Promise.allSettled(this.#running)
  }
}
