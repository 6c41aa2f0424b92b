/** The language model. This one is made of the AI SDK's test provider, and needs no network. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { LanguageModel } from 'ai'
import { MockLanguageModelV4 } from 'ai/test'

/** Replace it with a real one, such as `anthropic(MODEL_ID)` from `@ai-sdk/anthropic`, and delete the rest of this file. */
export const model: LanguageModel = new MockLanguageModelV4({
  doStream: async call => ({ stream: ReadableStream.from(generate(call)) }),
})

type Call = Parameters<MockLanguageModelV4['doStream']>[0]
type Part = Awaited<ReturnType<MockLanguageModelV4['doStream']>>['stream'] extends ReadableStream<infer T> ? T : never

const WORD_MS = 60

/** @param earlier the texts of the questions and answers before this question */
export function scriptedAnswer(question: string, earlier: readonly string[]): string {
  const numbers = Array.from({ length: 60 }, (_, at) => at + 1).join(', ')
  return (
    `You asked “${question}”, after ${earlier.length} messages with ${earlier.join('').length} characters. ` +
    'I only pretend to think, and slowly, so that you have time to reload this page, open it in a second window, ' +
    `kill a node or press Stop.\n\nI will count, so that you would notice a gap or a doubled word: ${numbers}. Done.`
  )
}

async function* generate({ prompt, abortSignal }: Call): AsyncGenerator<Part> {
  const texts = prompt.map(({ content }) =>
    typeof content === 'string' ? content : content.map(part => (part.type === 'text' ? part.text : '')).join(''),
  )
  const words = scriptedAnswer(texts.at(-1) ?? '', texts.slice(0, -1)).split(/(?<= )/)
  abortSignal?.addEventListener('abort', () => process.stdout.write('The model was stopped.\n'))
  yield { type: 'text-start', id: 'text' }
  for (const delta of words) {
    await sleep(WORD_MS)
    abortSignal?.throwIfAborted()
    yield { type: 'text-delta', id: 'text', delta }
  }
  yield { type: 'text-end', id: 'text' }
  yield {
    type: 'finish',
    finishReason: { unified: 'stop', raw: undefined },
    usage: {
      inputTokens: { total: undefined, noCache: undefined, cacheRead: undefined, cacheWrite: undefined },
      outputTokens: { total: words.length, text: words.length, reasoning: undefined },
    },
  }
}
