/** Follows the history of a chat, and begins the conversation again from it after each request, in every tab. */
import type { UIMessage } from 'ai'
import { type ReactNode, useCallback, useEffect, useState } from 'react'
import { createRoot } from 'react-dom/client'
import { Conversation } from './conversation.tsx'

const RETRY_MS = 500
const id = encodeURIComponent(new URLSearchParams(location.search).get('chat') ?? '')

function App(): ReactNode {
  const [history, setHistory] = useState<{ version: number; messages: UIMessage[] }>()
  const [attempt, setAttempt] = useState(0)
  const [isConnected, setConnected] = useState(false)
  const [draft, setDraft] = useState('')
  const reconnect = useCallback((): void => {
    setConnected(false)
    setAttempt(before => before + 1)
  }, [])

  useEffect(() => {
    let events: EventSource | undefined
    const open = (): void => {
      events = new EventSource(`/api/chat/${id}/events`)
      events.onmessage = ({ data }): void => {
        setHistory(before => ({ version: (before?.version ?? 0) + 1, messages: JSON.parse(data) }))
        setConnected(true)
      }
      // EventSource itself gives up after a 502 of a proxy.
      events.onerror = reconnect
    }
    const timer = setTimeout(open, attempt === 0 ? 0 : RETRY_MS)
    return () => {
      clearTimeout(timer)
      events?.close()
    }
  }, [attempt, reconnect])

  if (history === undefined) return <main>Connecting…</main>
  return (
    <Conversation
      key={history.version}
      history={history.messages}
      {...{ id, isConnected, reconnect, draft, setDraft }}
    />
  )
}

createRoot(document.querySelector('#chat')!).render(<App />)
