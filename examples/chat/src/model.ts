/** The language model. This one is made of the AI SDK's test provider, and needs no network. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { LanguageModel } from 'ai'
import { MockLanguageModelV4 } from 'ai/test'

/** Replace it with a real one, such as `anthropic(MODEL_ID)` from `@ai-sdk/anthropic`, and delete the rest of this file. */
export const model: LanguageModel = new MockLanguageModelV4({
  async doStream({ prompt, abortSignal: signal }) {
    signal?.addEventListener('abort', () => console.log('The model was stopped.'))
    const parts = partsOf(prompt)
    const stream = new ReadableStream<Part>({
      async pull(controller) {
        controller.enqueue(await sleep(WORD_MS, parts.shift()!, { signal }))
        if (parts.length === 0) controller.close()
      },
    })
    return { stream }
  },
})

type Prompt = Parameters<MockLanguageModelV4['doStream']>[0]['prompt']
type Part = Awaited<ReturnType<MockLanguageModelV4['doStream']>>['stream'] extends ReadableStream<infer T> ? T : never

const WORD_MS = 60

/** Every answer ends with this text. */
export const ENDING: string =
  'I only pretend to think, and slowly, so that you have time to reload this page, open it in a second window, ' +
  'kill a node or press Stop.\n\nI will count, so that you would notice a gap or a doubled word: ' +
  `${Array.from({ length: 60 }, (_, at) => at + 1).join(', ')}. Done.`

/** @param earlier the texts of the questions and answers before this question */
export function scriptedAnswer(question: string, earlier: readonly string[]): string {
  return `You asked “${question}”, after ${earlier.length} messages with ${earlier.join('').length} characters. ${ENDING}`
}

function partsOf(prompt: Prompt): Part[] {
  const last = prompt.at(-1)
  if (last?.role === 'tool') {
    const isRefunded = last.content.some(part => part.type === 'tool-result' && part.output.type === 'text')
    return say(`The order is ${isRefunded ? 'refunded' : 'not refunded'}. ${ENDING}`)
  }
  const texts = prompt.map(({ content }) =>
    typeof content === 'string' ? content : content.map(part => (part.type === 'text' ? part.text : '')).join(''),
  )
  const question = texts.pop() ?? ''
  if (!/refund/i.test(question)) return say(scriptedAnswer(question, texts))
  const input = JSON.stringify({ order: 'order-7' })
  return [{ type: 'tool-call', toolCallId: crypto.randomUUID(), toolName: 'refund', input }, finish('tool-calls')]
}

function say(text: string): Part[] {
  const words = text.split(/(?<= )/).map((delta): Part => ({ type: 'text-delta', id: 'text', delta }))
  return [{ type: 'text-start', id: 'text' }, ...words, { type: 'text-end', id: 'text' }, finish('stop')]
}

function finish(reason: 'stop' | 'tool-calls'): Part {
  return {
    type: 'finish',
    finishReason: { unified: reason, raw: undefined },
    usage: {
      inputTokens: { total: undefined, noCache: undefined, cacheRead: undefined, cacheWrite: undefined },
      outputTokens: { total: undefined, text: undefined, reasoning: undefined },
    },
  }
}
