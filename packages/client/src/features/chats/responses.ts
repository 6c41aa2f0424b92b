/** The streaming responses of a chat's routes. */
import { createUIMessageStreamResponse, type UIMessageChunk } from 'ai'

/** Proxies end a response that stays silent, nginx after a minute. */
const KEEP_ALIVE_MS = 15_000

type Source<T> = (signal: AbortSignal) => AsyncIterable<T> | Iterable<T>

/**
 * Sends each value as a server-sent event. A failure breaks the connection, which a page can resume.
 *
 * @param request ends the source when its caller leaves
 */
export function eventResponse(request: Request, source: Source<unknown>): Response {
  const stream = readableOf(source, request.signal) as ReadableStream<UIMessageChunk>
  return createUIMessageStreamResponse({ stream, keepAliveMs: KEEP_ALIVE_MS })
}

/** Reads the source only as fast as the result is read. Cancelling the result fires the source's signal. */
export function readableOf<T>(source: Source<T>, given?: AbortSignal): ReadableStream<T> {
  const cancelled = new AbortController()
  const signal = given === undefined ? cancelled.signal : AbortSignal.any([given, cancelled.signal])
  const values = (async function* () {
    yield* source(signal)
  })()
  return new ReadableStream<T>({
    async pull(controller) {
      const next = await values.next().catch((error: unknown) => {
        if (!signal.aborted) throw error
      })
      if (cancelled.signal.aborted) return
      if (next === undefined || next.done === true) controller.close()
      else controller.enqueue(next.value)
    },
    cancel: () => cancelled.abort(),
  })
}
