/** Reads and checks the requests of `useChat`. */
import { safeValidateUIMessages, type UIMessage } from 'ai'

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
  readonly regenerates: boolean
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
  const messages = isWhole ? body.messages : [body.message]
  const chatId = checkChatId(body.id)
  // The result of the validation is not used, since it lacks the fields that this version of the AI SDK does not know.
  if (!(await safeValidateUIMessages({ messages })).success)
    throw new Refusal(400, 'The request needs valid "messages", or one "message".')
  return {
    chatId,
    messages: messages as UIMessage[],
    isWhole,
    regenerates: body.trigger === 'regenerate-message',
    body,
  }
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
