/** A model whose answers a seed decides, and the checks that real providers make of a prompt. */
import * as ai from 'ai'
import { MockLanguageModelV4 } from 'ai/test'
import { seededRandom } from '../../replication/linearizability/random-history.ts'

export type Prompt = Parameters<MockLanguageModelV4['doStream']>[0]['prompt']
type Part = Readonly<Record<string, unknown>>

const inputSchema = ai.jsonSchema<{ n: number }>({ type: 'object' })
const PIXEL = 'iVBORw0KGgo='
const WORDS = ['Grüße ', '🙂', '\n\ndata: ', '"quoted" ', '\\', 'word ']

export class DrawnModel {
  /** The prompt of each call of the model. */
  readonly prompts: Prompt[] = []
  /** The ids of the calls that the tool with approval has carried out. */
  readonly refunds: string[] = []
  readonly #seed: number
  readonly #callsOfQuestion = new Map<number, number>()
  readonly #model = new MockLanguageModelV4({
    doStream: async ({ prompt }) => ({ stream: this.#respond(prompt) as never }),
  })
  readonly tools: ai.ToolSet = {
    // JSON has no NaN and no Buffer.
    query: ai.tool({ inputSchema, title: 'Query', execute: async ({ n }) => [n, 0 / 0, Buffer.from('a')] }),
    broken: ai.tool({ inputSchema, execute: (): Promise<string> => Promise.reject(new Error('no')) }),
    slow: ai.tool({
      inputSchema,
      async *execute() {
        yield 'half'
        yield 'all'
      },
    }),
    mcp: ai.dynamicTool({ inputSchema, execute: async () => 'dynamic' }),
    locate: ai.tool({ inputSchema, outputSchema: ai.jsonSchema({}) }),
    refund: ai.tool({
      inputSchema,
      needsApproval: true,
      execute: async (_, { toolCallId }) => this.refunds.push(toolCallId),
    }),
  }

  constructor(seed: number) {
    this.#seed = seed
  }

  /** The application's answer, with data parts and metadata. */
  answer(
    messages: ai.UIMessage[],
    prompt: ai.ModelMessage[],
    abortSignal: AbortSignal,
  ): ReadableStream<ai.UIMessageChunk> {
    const { tools } = this
    const call = this.prompts.length
    const { stream } = ai.streamText({
      model: this.#model,
      messages: prompt,
      tools,
      abortSignal,
      stopWhen: ai.stepCountIs(4),
      onError() {},
    })
    return ai.createUIMessageStream({
      originalMessages: messages,
      execute({ writer }) {
        writer.write({ type: 'start', messageMetadata: { [`call-${call}`]: true } })
        writer.write({ type: 'data-status', id: 'one', data: `call ${call}` })
        writer.write({ type: 'data-toast', data: 'hello', transient: true })
        if (call % 2 === 0) writer.write({ type: 'data-row', data: { call } })
        writer.merge(ai.toUIMessageStream({ stream, tools, sendStart: false, sendSources: true }))
      },
    })
  }

  #respond(prompt: Prompt): ReadableStream<Part> {
    this.prompts.push(prompt)
    const question = prompt.filter(({ role }) => role === 'user').length
    const step = this.#callsOfQuestion.get(question) ?? 0
    this.#callsOfQuestion.set(question, step + 1)
    const random = seededRandom(10_000 * this.#seed + 100 * question + step)
    for (let i = 0; i < 8; i++) random()
    const parts = [...drawResponse(`${question}-${step}`, step < 3, bound => Math.floor(random() * bound))]
    return ReadableStream.from(parts) as ReadableStream<Part>
  }
}

function* drawResponse(name: string, mayCall: boolean, below: (bound: number) => number): Generator<Part> {
  const reasons = below(2) === 0
  // An item that has `needs` is valid only together with its reasoning, and one that lacks `isDone` was never stored.
  const item = (id: string, isDone: boolean) => ({ mock: { id, isDone, ...(reasons && { needs: `r-${name}` }) } })
  function* spoken(type: string, id: string): Generator<Part> {
    yield { type: `${type}-start`, id, providerMetadata: item(id, false) }
    for (let left = 1 + below(3); left > 0; left--)
      yield { type: `${type}-delta`, id, delta: WORDS[below(WORDS.length)] }
    yield { type: `${type}-end`, id, providerMetadata: item(id, true) }
  }
  function* call(id: string, toolName: string, others: Part = {}): Generator<Part> {
    const input = JSON.stringify({ n: below(100), text: WORDS[below(WORDS.length)] })
    if (below(2) === 0) {
      yield { type: 'tool-input-start', id, toolName, ...others }
      for (const delta of [input.slice(0, 6), input.slice(6)]) yield { type: 'tool-input-delta', id, delta }
      yield { type: 'tool-input-end', id }
    }
    yield { type: 'tool-call', toolCallId: id, toolName, input, providerMetadata: item(id, true), ...others }
  }
  const finish = (unified: string): Part => ({
    type: 'finish',
    finishReason: { unified },
    usage: { inputTokens: {}, outputTokens: {} },
  })

  if (reasons) yield* spoken('reasoning', `r-${name}`)
  if (below(4) === 0) {
    const search = { providerExecuted: true, dynamic: true }
    yield* call(`s-${name}`, 'search', search)
    yield { type: 'tool-result', toolCallId: `s-${name}`, toolName: 'search', result: ['found'], ...search }
  }
  if (below(3) === 0)
    yield { type: 'source', sourceType: 'url', id: `u-${name}`, url: 'https://example.com', title: 'A page' }
  if (below(5) === 0)
    yield { type: 'source', sourceType: 'document', id: `d-${name}`, mediaType: 'text/plain', title: 'A file' }
  const calls = mayCall ? below(3) : 0
  const fails = below(10) === 0
  if ((calls === 0 && !fails) || below(2) === 0) yield* spoken('text', `t-${name}`)
  if (below(5) === 0) yield { type: 'file', mediaType: 'image/png', data: { type: 'data', data: PIXEL } }
  if (fails) return yield* [{ type: 'error', error: new Error('overloaded') }, finish('error')]
  const names = ['query', 'broken', 'slow', 'mcp', 'locate', 'locate', 'refund', 'refund', 'refund', 'unknown']
  for (let at = 0; at < calls; at++) yield* call(`c-${name}-${at}`, names[below(names.length)]!)
  yield finish(calls > 0 ? 'tool-calls' : 'stop')
}

/** Why a provider would refuse the prompt. The rules are those that the APIs of OpenAI and Anthropic report. */
export function refusalsOf(prompt: Prompt): string[] {
  const parts = prompt.flatMap(({ content }): readonly Part[] =>
    typeof content === 'string' ? [] : (content as never),
  )
  const idsOf = (type: string): unknown[] =>
    parts.filter(part => part.type === type).map(({ toolCallId }) => toolCallId)
  const [calls, results] = [idsOf('tool-call'), idsOf('tool-result')]
  const items = parts
    .map(part => (part.providerOptions as { mock?: Part } | undefined)?.mock)
    .filter(item => item !== undefined)
  const assistant = prompt.flatMap(message => (message.role === 'assistant' ? [message.content] : []))
  return [
    ...(assistant.some(content => content.length === 0) ? ['an empty message'] : []),
    ...(assistant.some(content => content.at(-1)?.type === 'reasoning') ? ['reasoning that nothing follows'] : []),
    ...(parts.some(({ type, text }) => type === 'text' && text === '') ? ['an empty text'] : []),
    ...(new Set(calls).size < calls.length ? ['a repeated tool call'] : []),
    ...(calls.toSorted().join() === results.toSorted().join() ? [] : ['a tool call without its one result']),
    ...items.flatMap(({ id, isDone }) => (isDone ? [] : `${id} was never stored`)),
    ...items.flatMap(({ id, needs }) =>
      needs === undefined || items.some(other => other.id === needs) ? [] : `${id} lacks ${needs}`,
    ),
  ]
}
