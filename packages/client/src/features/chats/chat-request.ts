/** Reads and checks the requests of `useChat`. */
import type { UIMessage } from 'ai'

/** A request that is refused. Its message becomes the response, which `useChat` shows as its error. */
export class Refusal extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

export interface ChatRequest {
  readonly chatId: string
  /** The whole chat if `isWhole`, and otherwise one message. Never empty. */
  readonly messages: readonly UIMessage[]
  readonly isWhole: boolean
  /** Whether the user regenerates an answer, or submits a question that the chat has. */
  readonly asksAgain: boolean
  readonly body: Readonly<Record<string, unknown>>
}

const CHAT_ID = /^[\w-]{1,128}$/

export function isChatId(id: unknown): id is string {
  return typeof id === 'string' && CHAT_ID.test(id)
}

/** @throws Refusal */
export function checkChatId(id: unknown): string {
  if (isChatId(id)) return id
  throw new Refusal(400, 'The id of a chat must have 1 to 128 letters, digits, hyphens or underscores.')
}

/** @throws Refusal */
export async function readChatRequest(request: Request, bytesMax: number): Promise<ChatRequest> {
  // A page of another site can send only other content types without the server's consent.
  if (!/^application\/json\s*(;|$)/i.test(request.headers.get('content-type') ?? ''))
    throw new Refusal(415, 'The content type must be application/json.')
  const body = parse(await readText(request, bytesMax))
  const isWhole = body.messages !== undefined
  const chatId = checkChatId(body.id)
  const given = isWhole ? body.messages : [body.message]
  if (!Array.isArray(given) || given.length === 0)
    throw new Refusal(400, 'The request needs "messages", or one "message".')
  const invalid = given.findIndex(message => !isMessage(message))
  if (invalid >= 0)
    throw new Refusal(
      400,
      `"${isWhole ? `messages[${invalid}]` : 'message'}" needs an id, a role, and parts that have a type.`,
    )
  const messages: readonly UIMessage[] = given
  const { role, id } = messages.at(-1)!
  const asksAgain = body.trigger === 'regenerate-message' || (role === 'user' && body.messageId === id)
  return { chatId, messages, isWhole, asksAgain, body }
}

/** `validateUIMessages` would refuse messages that `useChat` makes, such as after a tool has returned `undefined`. */
function isMessage(message: Partial<Record<'id' | 'role' | 'parts', unknown>> | null | undefined): boolean {
  const { id, role, parts } = message ?? {}
  const hasRole = role === 'user' || role === 'assistant' || role === 'system'
  return (
    typeof id === 'string' && hasRole && Array.isArray(parts) && parts.every(part => typeof part?.type === 'string')
  )
}

function parse(text: string): Readonly<Record<string, unknown>> {
  try {
    return { ...JSON.parse(text) }
  } catch {
    throw new Refusal(400, 'The request is not JSON.')
  }
}

async function readText({ body }: Request, bytesMax: number): Promise<string> {
  const decoder = new TextDecoder()
  const reader = (body as ReadableStream<Uint8Array> | null)?.getReader()
  let text = ''
  let bytes = 0
  for (let next = await reader?.read(); next?.done === false; next = await reader?.read()) {
    bytes += next.value.length
    if (bytes > bytesMax) throw new Refusal(413, `The request is above the limit of ${bytesMax} bytes.`)
    text += decoder.decode(next.value, { stream: true })
  }
  return text + decoder.decode()
}
