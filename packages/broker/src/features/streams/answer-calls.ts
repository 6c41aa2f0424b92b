/** Serves calls that share one bidirectional stream. Each is answered when it is done, so no partition waits for another one. */
import { SendQueue } from '@millrace/record'

export interface SharedAnswer<Answer> {
  readonly answer: Answer
  /** The size of its large fields. */
  readonly bytes: number
  /** Called when the connection has taken the answer. */
  readonly sent: () => void
}

export interface CallSource<Request, Call, Answer> {
  readonly requests: AsyncIterable<Request>
  readonly callsOf: (request: Request) => readonly Call[]
  /** Must not reject. */
  readonly run: (call: Call) => Promise<SharedAnswer<Answer>>
  /** No further request is read while so many calls are running or have unsent answers. */
  readonly callsMax: number
  readonly signal: AbortSignal
}

/** Yields the answers of each message. When it ends, also with an error of `requests`, it has answered every call that has run. */
export async function* answerCalls<Request, Call, Answer>({
  requests,
  callsOf,
  run,
  callsMax,
  signal,
}: CallSource<Request, Call, Answer>): AsyncGenerator<Answer[]> {
  const queue = new SendQueue<SharedAnswer<Answer>>()
  let running = 0
  let unanswered = 0
  let isReceiving = true
  let onSent: (() => void) | undefined
  let failure: { readonly error: unknown } | undefined
  const endIfDone = (): void => {
    if (running > 0 || (isReceiving && !signal.aborted)) return
    isReceiving = false
    queue.end()
  }
  const start = async (call: Call): Promise<void> => {
    running++
    unanswered++
    const answer = await run(call)
    queue.add(answer, answer.bytes)
    running--
    endIfDone()
  }
  const receive = async (): Promise<void> => {
    for await (const request of requests) {
      while (unanswered >= callsMax && isReceiving) await new Promise<void>(resolve => (onSent = resolve))
      if (!isReceiving) return
      for (const call of callsOf(request)) void start(call)
    }
  }
  signal.addEventListener('abort', endIfDone, { once: true })
  void receive()
    .catch((error: unknown) => (failure = { error }))
    .then(() => {
      isReceiving = false
      endIfDone()
    })
  endIfDone()
  try {
    for (let items = await queue.take(); items.length > 0; items = await queue.take()) {
      yield items.map(({ answer }) => answer)
      for (const { sent } of items) sent()
      unanswered -= items.length
      onSent?.()
    }
  } finally {
    signal.removeEventListener('abort', endIfDone)
    isReceiving = false
    onSent?.()
  }
  if (failure !== undefined) throw failure.error
}
