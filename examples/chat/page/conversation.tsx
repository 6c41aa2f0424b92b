/** Shows a chat with `useChat` and its default transport. */
import { type UIMessage, useChat } from '@ai-sdk/react'
import { type ReactNode, useEffect, useState } from 'react'

/** `note` says why an answer is incomplete. */
export type Message = UIMessage<{ note: string }>

interface Props {
  readonly id: string
  /** The messages up to the newest question. */
  readonly history: Message[]
  readonly isConnected: boolean
  readonly reconnect: () => void
  readonly draft: string
  readonly setDraft: (draft: string) => void
}

export function Conversation({ id, history, isConnected, reconnect, draft, setDraft }: Props): ReactNode {
  const [failure, setFailure] = useState('')
  // `fetch` reports a lost connection as a TypeError.
  const onError = (error: Error): void => (error instanceof TypeError ? reconnect() : setFailure(error.message))
  const chat = useChat<Message>({ id, messages: history, resume: true, onError })
  // This only ends the response. The model goes on.
  useEffect(() => () => void chat.stop(), [chat.stop])

  const last = chat.messages.at(-1)
  const isAnswering = chat.status === 'ready' ? last?.role === 'user' : failure === ''
  async function stop(): Promise<void> {
    const response = await fetch(`/api/chat/${id}/stop/${last!.id}`, { method: 'POST' })
    if (!response.ok) throw new Error(await response.text())
  }
  function send(): void {
    setFailure('')
    setDraft('')
    void chat.sendMessage({ text: draft })
  }

  return (
    <>
      <main>
        <div id="turns" role="log">
          {chat.messages.map(message => (
            <article key={message.id} data-role={message.role} aria-busy={isAnswering && message === last}>
              <p className={message.role === 'user' ? 'question' : 'answer'}>
                {message.parts.map(part => (part.type === 'text' ? part.text : '')).join('')}
              </p>
              <p className="status">{message.metadata?.note}</p>
            </article>
          ))}
        </div>
      </main>
      <footer>
        <p id="problem" role="alert">
          {isConnected ? failure : 'Reconnecting…'}
        </p>
        <form action={send}>
          <input
            ref={focus}
            aria-label="Question"
            placeholder="Ask anything"
            maxLength={4000}
            autoComplete="off"
            required
            value={draft}
            onChange={event => setDraft(event.target.value)}
          />
          <button type="submit" disabled={isAnswering || !isConnected}>
            Send
          </button>
          <button
            type="button"
            disabled={!isAnswering || last?.role !== 'assistant'}
            onClick={() => stop().catch(onError)}
          >
            Stop
          </button>
          <button
            type="button"
            disabled={last?.role !== 'assistant'}
            onClick={() => chat.regenerate({ messageId: last!.id })}
          >
            Regenerate
          </button>
        </form>
      </footer>
    </>
  )
}

function focus(input: HTMLInputElement | null): void {
  input?.focus()
}
