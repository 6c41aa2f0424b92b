'use client'
import { useChat } from '@ai-sdk/react'
import { DefaultChatTransport, type UIMessage } from 'ai'
import { type ReactNode, useEffect } from 'react'

type Message = UIMessage<{ note: string }>

const saved = (): Message[] => JSON.parse(sessionStorage.getItem('chat') ?? '[]')
const answerUrl = (): string => `/api/chat?id=${saved().at(-1)?.id}-answer`
const transport = new DefaultChatTransport<Message>({
  prepareSendMessagesRequest({ messages }) {
    sessionStorage.setItem('chat', JSON.stringify(messages))
    return { api: answerUrl(), body: { messages } }
  },
  prepareReconnectToStreamRequest: () => ({ api: answerUrl() }),
})

export default function Page(): ReactNode {
  const { messages, status, setMessages, sendMessage, resumeStream, regenerate } = useChat({ transport })
  useEffect(() => {
    setMessages(saved())
    if (saved().length > 0) void resumeStream()
  }, [setMessages, resumeStream])

  return (
    <form action={form => void sendMessage({ text: String(form.get('text')) })}>
      {messages.map(({ id, parts, metadata }) => (
        <p key={id}>
          {parts.map(part => part.type === 'text' && part.text)} <i>{metadata?.note}</i>
        </p>
      ))}
      <input name="text" aria-label="Question" required disabled={status === 'submitted' || status === 'streaming'} />
      {status === 'streaming' && (
        <input type="button" value="Stop" onClick={() => fetch(answerUrl(), { method: 'DELETE' })} />
      )}
      {status === 'error' && <input type="button" value="Reconnect" onClick={() => regenerate()} />}
    </form>
  )
}
