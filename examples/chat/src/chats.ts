import { streamText, tool, toUIMessageStream } from 'ai'
import { type Client, connect } from 'millrace'
import { type Answer, type Chats, createChats } from 'millrace/ai'
import { z } from 'zod'
import { model } from './model.ts'

// The client survives the reloads of `next dev`.
const kept = globalThis as { millrace?: Client }
kept.millrace ??= connect(process.env.MILLRACE_URL ?? 'http://127.0.0.1:7070', {
  token: () => process.env.MILLRACE_TOKEN,
  appendTimeoutMs: 60_000,
  connectTimeoutMs: 60_000,
})
export const chats: Chats = createChats(kept.millrace)

const refund = tool({
  inputSchema: z.object({ order: z.string() }),
  execute({ order }, { toolCallId }) {
    console.log(`Refunding ${order} with the idempotency key ${toolCallId}`)
    return 'refunded'
  },
})

export const answer: Answer = async ({ prompt, signal }) => {
  const { stream } = streamText({
    model,
    messages: await prompt(),
    abortSignal: signal,
    tools: { refund },
    toolApproval: { refund: 'user-approval' },
  })
  return toUIMessageStream({ stream })
}
