/** A node that leads all partitions of a topic for one member of a consumer group, and hands out what a test tells it to. */
import { create, type MessageInitShape } from '@bufbuild/protobuf'
import {
  type ConsumeEventSchema,
  type ConsumeRequest,
  type ConsumeResponse,
  ConsumeResponseSchema,
  encodeOffsets,
} from '@millrace/proto'
import { Condition } from '@millrace/record'

export class GroupNode {
  /** What the member has said. */
  readonly requests: ConsumeRequest[] = []
  /** Whether it answers nothing. */
  isSilent = false
  /** False: the test says what has become of the records. */
  answersSettlements = true
  readonly #responses: ConsumeResponse[] = [create(ConsumeResponseSchema, { hello: {}, groupId: 1n })]
  #isOver = false
  readonly #news = new Condition()

  /** Partitions in which the member takes part, in the order in which it has said so. */
  get joined(): readonly number[] {
    return this.requests.flatMap(({ joins }) => joins.map(({ partition }) => partition))
  }

  send(response: MessageInitShape<typeof ConsumeResponseSchema>): void {
    this.#responses.push(create(ConsumeResponseSchema, response))
    this.#news.notify()
  }

  /** Hands out a record of partition 0, as the only one of its hand-out and without a key. */
  handOut(offset: number): void {
    this.send({ events: [handedOut(offset)] })
  }

  async *consume(requests: AsyncIterable<ConsumeRequest>): AsyncGenerator<ConsumeResponse> {
    void this.#read(requests)
    const hasNews = (): boolean => this.#isOver || this.#responses.length > 0
    for (;;) {
      if (!hasNews()) await this.#news.until(hasNews)
      const next = this.#responses.shift()
      if (next === undefined) return
      yield next
    }
  }

  async #read(requests: AsyncIterable<ConsumeRequest>): Promise<void> {
    for await (const request of requests) {
      this.requests.push(request)
      const { ping, settlements } = request
      const events = (this.answersSettlements ? settlements : []).map(({ partition, fence, offsets }) => {
        return { partition, event: { case: 'ended' as const, value: { fence, offsets: offsets! } } }
      })
      if (!this.isSilent && (events.length > 0 || ping !== 0n)) this.send({ events, pong: ping })
    }
    this.#isOver = true
    this.#news.notify()
  }
}

function handedOut(offset: number): MessageInitShape<typeof ConsumeEventSchema> {
  const value = {
    fence: BigInt(offset + 1),
    offsets: encodeOffsets([offset]),
    locks: [0],
    attempts: [0],
    records: [{ offset: BigInt(offset) }],
  }
  return { partition: 0, event: { case: 'handedOut', value } }
}
