import { create, type MessageInitShape } from '@bufbuild/protobuf'
import {
  type ConsumeRequest,
  ConsumeRequestSchema,
  type ConsumeResponse,
  ConsumeResponseSchema,
  encodeOffsets,
} from '@millrace/proto'
import { expect, onTestFinished, test } from 'vitest'
import { MemberCredit } from './member-credit.ts'
import { NodeLink } from './node-link.ts'
import type { Pace } from './pace.ts'

type Answer = MessageInitShape<typeof ConsumeResponseSchema>

async function settled(): Promise<void> {
  for (let i = 0; i < 20; i++) await new Promise(setImmediate)
}

/** A link to a node that counts room as a real one does, and uses it at once for its `records`. */
function node(changed: () => void) {
  const state = { records: 0, credit: 0, handedOut: 0 }
  let answers: ReadableStreamDefaultController<ConsumeResponse>
  const stream = new ReadableStream<ConsumeResponse>({
    start(controller) {
      answers = controller
    },
  })
  const say = (answer: Answer): void => answers.enqueue(create(ConsumeResponseSchema, answer))
  async function listen(requests: AsyncIterable<ConsumeRequest>): Promise<void> {
    for await (const { grant, withdraw } of requests) {
      const withdrawn = Math.min(withdraw, state.credit)
      const count = Math.min(state.credit + grant - withdrawn, state.records)
      state.credit += grant - withdrawn - count
      state.records -= count
      state.handedOut += count
      say({ waiting: grant > 0 && state.records > 0, ...(withdraw > 0 && { withdrawn }) })
      if (count > 0) say({ events: [{ event: { case: 'handedOut', value: { offsets: encodeOffsets([0]) } } }] })
    }
  }
  const consume = (requests: AsyncIterable<ConsumeRequest>) => {
    void listen(requests)
    return stream
  }
  return { state, say, changed, lease: { connection: { groups: { consume } }, release: () => {} } }
}

/** A member with one handler, and two nodes. */
function member() {
  const user = { running: 0, slots: 1, mayStart: true }
  const nodes = [node(() => credit.give()), node(() => credit.give())] as const
  const links = new Map(
    nodes.map(({ lease, changed }, at) => {
      const events = { changed, event: () => user.running++ }
      return [`${at}`, new NodeLink(lease as never, create(ConsumeRequestSchema), events as never)]
    }),
  )
  const parts = { links, partitions: [], pace: {} as Pace, fetchesAhead: false, isShared: false, work: () => {} }
  const credit: MemberCredit = new MemberCredit(user, parts)
  onTestFinished(() => credit.close())
  return { user, nodes, credit }
}

test('nodes with records take turns at the room of one handler', async () => {
  const { user, nodes, credit } = member()
  user.running = 1
  for (const { state, say } of nodes) {
    state.records = 100
    say({ waiting: true })
  }
  for (let i = 0; i < 6; i++) {
    await settled()
    user.running = 0
    credit.give()
  }
  await settled()
  expect(nodes.map(({ state }) => state.handedOut)).toEqual([3, 3])
})

test('room comes back from a node whose waiting records another member has got', async () => {
  const [first, second] = member().nodes
  await settled()
  expect(first.state.credit).toBe(1)
  // It has said so before the room arrived.
  first.say({ waiting: true })
  second.state.records = 1
  second.say({ waiting: true })
  await settled()
  expect(second.state.handedOut).toBe(1)
})
