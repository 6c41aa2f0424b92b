/** A page with the state of `useChat` and its default transport, and the routes that it calls. */
import { setImmediate } from 'node:timers/promises'
import { Chat } from '@ai-sdk/react'
import type { Answer, OwnerChats } from '@millrace/client/ai'
import * as ai from 'ai'

export type Route = (request: Request) => Promise<Response>

export function routesOf(chats: OwnerChats, answer: Answer): Route {
  return request =>
    request.method === 'POST' ? chats.send(request, answer) : chats.resume(request, request.url.split('/').at(-2)!)
}

export interface PageOptions {
  readonly id: string
  readonly messages?: ai.UIMessage[]
  /** Whether requests have only the last message. */
  readonly sendsOne?: boolean
}

export class ChatPage {
  readonly chat: Chat<ai.UIMessage>
  /** The ids of the tool calls that this page has carried out. */
  readonly located: string[] = []
  readonly #gone = new AbortController()

  constructor(route: Route, { id, messages = [], sendsOne = false }: PageOptions) {
    const transport = new ai.DefaultChatTransport({
      api: 'http://localhost/api/chat',
      fetch: async (url, init) => {
        this.#gone.signal.throwIfAborted()
        return await route(new Request(url, init))
      },
      ...(sendsOne && {
        prepareSendMessagesRequest: ({ messages: all, trigger }) => ({ body: { id, trigger, message: all.at(-1) } }),
      }),
    })
    this.chat = new Chat({
      id,
      messages,
      transport,
      sendAutomaticallyWhen: options =>
        ai.lastAssistantMessageIsCompleteWithToolCalls(options) ||
        ai.lastAssistantMessageIsCompleteWithApprovalResponses(options),
      onToolCall: ({ toolCall: { toolName: tool, toolCallId, input } }) => {
        if (tool !== 'locate') return
        this.located.push(toolCallId)
        const { n } = input as { n: number }
        void this.chat.addToolOutput(
          n % 3 === 0
            ? { tool, toolCallId, state: 'output-error', errorText: 'refused' }
            : { tool, toolCallId, output: { n } },
        )
      },
    })
  }

  /** The approvals that the newest message waits for. */
  get approvals(): readonly { readonly id: string; readonly n: number }[] {
    return (this.chat.lastMessage?.parts ?? []).flatMap(part =>
      ai.isToolUIPart(part) && part.state === 'approval-requested'
        ? { id: part.approval.id, n: (part.input as { n: number }).n }
        : [],
    )
  }

  get isBusy(): boolean {
    return this.chat.status === 'submitted' || this.chat.status === 'streaming'
  }

  /** Resolves when no request runs or is about to be sent. */
  async idle(): Promise<void> {
    do await setImmediate()
    while (this.isBusy)
  }

  async leave(): Promise<void> {
    this.#gone.abort()
    await this.chat.stop()
  }
}

/** JSON in which the random ids of messages and approvals are numbered in their order. */
export function withoutRandomIds(value: unknown): unknown {
  const numbers = new Map<string, number>()
  return JSON.parse(JSON.stringify(value ?? null), (name, field) => {
    if ((name !== 'id' && name !== 'approvalId') || typeof field !== 'string' || field.length < 16) return field
    if (!numbers.has(field)) numbers.set(field, numbers.size)
    return `random-${numbers.get(field)}`
  })
}
