/** The streaming responses of a chat's routes. */
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { UI_MESSAGE_STREAM_HEADERS } from 'ai'

/** Proxies end a response that stays silent, nginx after a minute. */
const KEEP_ALIVE_MS = 15_000
const COMMENT = ':\n\n'

const utf8 = new TextEncoder()

/**
 * Sends each value as a server-sent event, as fast as the caller reads. A failure breaks the connection, which a page can resume.
 * The source ends when the request is aborted or the body is cancelled, since hosts do either. A timer runs only during a read.
 */
export function eventResponse(request: Request, source: (signal: AbortSignal) => AsyncGenerator<unknown>): Response {
  const left = new AbortController()
  const values = source(left.signal)
  const leave = (): void => {
    left.abort()
    // A source that is suspended between two values does not notice the signal.
    values.return(undefined).catch(() => {})
  }
  request.signal.addEventListener('abort', leave)
  if (request.signal.aborted) leave()
  let next: Promise<IteratorResult<unknown>> | undefined
  let isCancelled = false
  const body = new ReadableStream<Uint8Array>({
    // Some hosts send the headers only with the first bytes.
    start: controller => controller.enqueue(utf8.encode(COMMENT)),
    async pull(controller) {
      next ??= values
        .next()
        .catch((error: unknown) => (left.signal.aborted ? { done: true, value: undefined } : Promise.reject(error)))
      const result = await unlessSilent(next)
      if (isCancelled) return
      if (left.signal.aborted) return controller.close()
      if (result === undefined) return controller.enqueue(utf8.encode(COMMENT))
      next = undefined
      controller.enqueue(utf8.encode(`data: ${result.done ? '[DONE]' : JSON.stringify(result.value)}\n\n`))
      if (result.done) controller.close()
    },
    cancel() {
      isCancelled = true
      leave()
    },
  })
  return new Response(body, { headers: UI_MESSAGE_STREAM_HEADERS })
}

function unlessSilent<T>(work: Promise<T>): Promise<T | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<T | undefined>()
  const timer = setTimeout(() => resolve(undefined), KEEP_ALIVE_MS)
  work.then(resolve, reject)
  return promise.finally(() => clearTimeout(timer))
}
