/**
 * Serves calls multiplexed over one bidirectional stream. Responses are sent in completion order, so no partition
 * blocks another.
 */
import { SendQueue } from '@millrace/record'

export interface SharedAnswer<Answer> {
  readonly answer: Answer
  /** Approximate size of the response, counting only its large fields. */
  readonly bytes: number
  /** Called once the response has been written to the connection. */
  readonly sent: () => void
}

export interface CallSource<Request, Call, Answer> {
  readonly requests: AsyncIterable<Request>
  readonly callsOf: (request: Request) => readonly Call[]
  /** Executes one of the calls multiplexed on a streaming RPC. Must not reject. */
  readonly run: (call: Call) => Promise<SharedAnswer<Answer>>
  /** Reading of requests pauses while this many calls are running or have unsent responses. */
  readonly callsMax: number
  readonly signal: AbortSignal
}

/** Yields batches of responses. Every started call is answered before the generator ends, even if `requests` fails. */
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
