/** Shows a chat with `useChat` and its default transport. */
import { useChat } from '@ai-sdk/react'
import { isToolUIPart, lastAssistantMessageIsCompleteWithApprovalResponses, type UIMessage } from 'ai'
import { type ReactNode, useState } from 'react'

interface Props {
  readonly id: string
  /** The stored messages. The newest answer may still be running. */
  readonly history: UIMessage[]
  readonly isConnected: boolean
  readonly reconnect: () => void
  readonly draft: string
  readonly setDraft: (draft: string) => void
}

export function Conversation({ id, history, isConnected, reconnect, draft, setDraft }: Props): ReactNode {
  const [failure, setFailure] = useState('')
  // The status of `useChat` is `ready` until the server responds to the resume.
  const [outcome, setOutcome] = useState<'unknown' | 'ended' | 'stopped'>(history.length > 0 ? 'unknown' : 'ended')
  // `fetch` reports a lost connection as a TypeError.
  const onError = (error: Error): void => (error instanceof TypeError ? reconnect() : setFailure(error.message))
  const chat = useChat({
    id,
    messages: history,
    resume: true,
    sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses,
    onFinish: ({ finishReason }) => setOutcome(finishReason === 'interrupted' ? 'stopped' : 'ended'),
    onError,
  })

  const last = chat.messages.at(-1)
  const isAnswering = chat.status === 'ready' ? outcome === 'unknown' : failure === ''
  const call = last?.parts.filter(isToolUIPart).find(part => part.state === 'approval-requested')
  const decide = (approved: boolean): void => void chat.addToolApprovalResponse({ id: call!.approval.id, approved })
  /** The `stop` of `useChat` would only end this window's response. */
  async function stop(): Promise<void> {
    const response = await fetch(`/api/chat/${id}/stream`, { method: 'DELETE' })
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
              <p className="status">{message === last && !isAnswering && outcome === 'stopped' && 'Stopped.'}</p>
            </article>
          ))}
          {call && (
            <fieldset disabled={isAnswering || !isConnected}>
              <legend>Refund {(call.input as { order: string }).order}?</legend>
              <button type="button" onClick={() => decide(true)}>
                Approve
              </button>
              <button type="button" onClick={() => decide(false)}>
                Deny
              </button>
            </fieldset>
          )}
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
            placeholder="Ask anything, or for a refund"
            maxLength={4000}
            autoComplete="off"
            required
            value={draft}
            onChange={event => setDraft(event.target.value)}
          />
          <button type="submit" disabled={isAnswering || !isConnected}>
            Send
          </button>
          <button type="button" disabled={!isAnswering} onClick={() => stop().catch(onError)}>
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
