'use client'
import { useChat } from '@ai-sdk/react'
import { isToolUIPart, lastAssistantMessageIsCompleteWithApprovalResponses, type UIMessage } from 'ai'
import type { ReactNode } from 'react'

export function Chat({ id, messages }: { id: string; messages: UIMessage[] }): ReactNode {
  const sendAutomaticallyWhen = lastAssistantMessageIsCompleteWithApprovalResponses
  const chat = useChat({ id, messages, resume: true, sendAutomaticallyWhen })
  const isBusy = chat.status === 'submitted' || chat.status === 'streaming'
  const call = chat.messages
    .at(-1)
    ?.parts.filter(isToolUIPart)
    .find(part => part.state === 'approval-requested')
  const decide = (approved: boolean) => chat.addToolApprovalResponse({ id: call!.approval.id, approved })
  const stop = () => fetch(`/api/chat/${id}/stream`, { method: 'DELETE' })

  return (
    <form action={form => void chat.sendMessage({ text: String(form.get('text')) })}>
      {chat.messages.map(message => (
        <p key={message.id}>{message.parts.map(part => part.type === 'text' && part.text)}</p>
      ))}
      {call && (
        <fieldset disabled={isBusy}>
          Refund {JSON.stringify(call.input)}?
          <input type="button" value="Approve" onClick={() => decide(true)} />
          <input type="button" value="Deny" onClick={() => decide(false)} />
        </fieldset>
      )}
      <input name="text" aria-label="Question" required disabled={isBusy} />
      {isBusy && <input type="button" value="Stop" onClick={stop} />}
      <output>{chat.error?.message}</output>
    </form>
  )
}
