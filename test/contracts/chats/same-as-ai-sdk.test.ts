// @module-tag slow
/** The AI SDK's own response is the judge of `millrace/ai`: for drawn answers, the page and the model must see the same. */
import { setImmediate } from 'node:timers/promises'
import { startBroker } from '@millrace/broker'
import { connect } from '@millrace/client'
import { type Answer, createChats } from '@millrace/client/ai'
import * as ai from 'ai'
import { afterAll, expect, test } from 'vitest'
import { testSeed } from '../../../packages/log-store/src/testing/sample.ts'
import { seededRandom } from '../../replication/linearizability/random-history.ts'
import { ChatPage, type Route, routesOf, withoutRandomIds } from './chat-page.ts'
import { DrawnModel, refusalsOf } from './drawn-model.ts'

const QUESTIONS = ['first', 'second', 'third']
const SEEDS = Array.from({ length: process.env.TEST_ALL ? 60 : 6 }, (_, at) => 1_000 * testSeed() + at)

const broker = await startBroker({ topics: { chats: { keys: true, partitions: 1 } } })
const client = connect(broker)
const failures: unknown[] = []
const chats = createChats(client, { onError: error => failures.push(error) })
const ann = chats.of('ann')
afterAll(async () => {
  await client.close()
  await broker.close()
})

/** A user who asks, and approves most tools. `page` is replaced by a reload. */
class User {
  page: ChatPage
  /** The page's messages after each question. */
  readonly shown: unknown[] = []
  /** Resolves when the page's resume has begun. */
  reloaded: Promise<unknown> = Promise.resolve()

  constructor(page: ChatPage) {
    this.page = page
  }

  async ask(text: string): Promise<void> {
    void this.page.chat.sendMessage({ text })
    for (await this.idle(); this.page.approvals.length > 0 && this.page.chat.status === 'ready'; await this.idle()) {
      const [{ id, n }] = this.page.approvals as [{ id: string; n: number }]
      await this.page.chat.addToolApprovalResponse({
        id,
        approved: n % 3 > 0,
        ...(n % 2 === 0 && { reason: 'because' }),
      })
    }
    this.shown.push(this.state)
  }

  get state(): unknown {
    const { messages, status, error } = this.page.chat
    return withoutRandomIds({ messages, status, error: error?.message })
  }

  async idle(): Promise<void> {
    for (let page: ChatPage | undefined; page !== this.page || this.page.isBusy; ) {
      page = this.page
      await page.idle()
      await chats.finished()
      await this.reloaded
      await this.page.idle()
    }
  }
}

async function withAiSdkAlone(seed: number) {
  const model = new DrawnModel(seed)
  const route: Route = async request => {
    const { messages } = (await request.json()) as { messages: ai.UIMessage[] }
    const prompt = await ai.convertToModelMessages(messages, { tools: model.tools })
    return ai.createUIMessageStreamResponse({ stream: model.answer(messages, prompt, request.signal) })
  }
  const user = new User(new ChatPage(route, { id: 'own' }))
  for (const question of QUESTIONS) await user.ask(question)
  return { model, shown: user.shown }
}

/** @param afterChunk runs when a chunk is stored, and holds the next one back */
function answerOf(model: DrawnModel, afterChunk: () => Promise<void>): Answer {
  return async ({ messages, prompt, signal }) => {
    const reader = model.answer(messages, await prompt({ tools: model.tools }), signal).getReader()
    let isFirst = true
    const pull = async (controller: ReadableStreamDefaultController): Promise<void> => {
      if (!isFirst) await afterChunk()
      isFirst = false
      const { done, value } = await reader.read()
      if (signal.aborted) return
      if (done) controller.close()
      else controller.enqueue(value)
    }
    return new ReadableStream({ pull }, { highWaterMark: 0 })
  }
}

async function stored(): Promise<void> {
  await setImmediate()
  await client.flush()
}

test.for(
  SEEDS.flatMap(seed => [
    { seed, reloads: 'no', share: 0 },
    { seed, reloads: 'some', share: 0.1 },
    { seed, reloads: 'every', share: 1 },
  ]),
)('seed $seed equals the AI SDK, with a reload after $reloads chunk', { timeout: 60_000 }, async ({ seed, share }) => {
  const own = await withAiSdkAlone(seed)
  const model = new DrawnModel(seed)
  const random = seededRandom(seed)
  const options = { id: crypto.randomUUID(), sendsOne: seed % 2 === 0 }
  const reload = async (): Promise<void> => {
    const page = new ChatPage(route, { ...options, messages: await ann.messages(options.id) })
    await user.page.leave()
    user.page = page
    const resumed = page.chat.resumeStream()
    let hasEnded = false
    void resumed.then(() => (hasEnded = true))
    while (!page.isBusy && !hasEnded) await setImmediate()
    // A page runs only the tools whose results the server lacks.
    const answered = JSON.stringify(model.prompts)
    await setImmediate()
    if (page.isBusy) expect(page.located.filter(id => answered.includes(id))).toEqual([])
  }
  const route = routesOf(
    ann,
    answerOf(model, async () => {
      if (random() >= share) return
      await stored()
      user.reloaded = reload()
      await user.reloaded
    }),
  )
  const user: User = new User(new ChatPage(route, options))
  for (const [at, question] of QUESTIONS.entries()) {
    await user.ask(question)
    expect(user.shown[at]).toEqual(own.shown[at])
    expect(withoutRandomIds(await ann.messages(options.id))).toEqual(withoutRandomIds(user.page.chat.messages))
    if (share === 0) continue
    await reload()
    await user.idle()
    expect(user.state).toEqual(own.shown[at])
  }
  expect([model.prompts.flatMap(refusalsOf), model.refunds, failures]).toEqual([[], own.model.refunds, []])
  // After some errors the AI SDK alone sends a prompt that providers refuse.
  const valid = (prompts: DrawnModel['prompts']) =>
    withoutRandomIds(prompts.filter((_, at) => refusalsOf(own.model.prompts[at] ?? []).length === 0))
  expect(valid(model.prompts)).toEqual(valid(own.model.prompts))
})

test.for(SEEDS.slice(0, SEEDS.length / 3))(
  'seed %d: after a Stop at any chunk, the model rests, and gets a prompt that providers accept',
  { timeout: 120_000 },
  async seed => {
    for (let stopAt = 1, isStopped = true; isStopped; stopAt++) {
      const model = new DrawnModel(seed)
      const id = crypto.randomUUID()
      let [chunks, answers, answersAtStop] = [0, 0, 0]
      isStopped = false
      const answer = answerOf(model, async () => {
        if (++chunks !== stopAt) return
        await stored()
        await ann.stop(id)
        isStopped = true
        answersAtStop = answers
      })
      const route = routesOf(ann, call => {
        answers++
        return answer(call)
      })
      const user = new User(new ChatPage(route, { id, sendsOne: stopAt % 2 === 0 }))
      await user.ask('first')
      if (!isStopped) break
      expect(answers, `Stop after chunk ${stopAt}`).toBe(answersAtStop)
      chunks = Number.POSITIVE_INFINITY
      await user.ask('second')
      const last = model.prompts.at(-1)!
      expect(JSON.stringify(last), `Stop after chunk ${stopAt}`).toContain('second')
      expect([model.prompts.flatMap(refusalsOf), failures], `Stop after chunk ${stopAt}`).toEqual([[], []])
    }
  },
)
