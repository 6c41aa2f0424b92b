/**
 * Enforces call timeouts with the SDK's clock (`running-clock.ts`). Connect's own timers would fail a call whose
 * response arrived during an event-loop pause or system sleep. The timeout is still sent to the server.
 */
import { Code, ConnectError, type Transport } from '@connectrpc/connect'
import { TIMER_MS_MAX } from '@millrace/record/real-timers'
import { timeLimit } from '../base/running-clock.ts'
import { withAdvice } from './foreign-answer.ts'

/** The Connect header that carries the call's timeout. */
const LIMIT_HEADER = 'connect-timeout-ms'

export function limitedTransport(url: string, transport: Transport): Transport {
  return {
    async unary(method, signal, timeoutMs, header, input, contextValues) {
      if (timeoutMs === undefined) return transport.unary(method, signal, undefined, header, input, contextValues)
      const headers = new Headers(header)
      // Omit a timeout above the timer maximum, which a server would ignore or treat as expired.
      if (timeoutMs <= TIMER_MS_MAX) headers.set(LIMIT_HEADER, String(Math.max(1, Math.floor(timeoutMs))))
      const call = new AbortController()
      const end = (): void => call.abort(signal?.reason)
      if (signal?.aborted) end()
      signal?.addEventListener('abort', end, { once: true })
      const limit = timeLimit(timeoutMs, () => {
        call.abort(new ConnectError(`${url} has not answered within ${timeoutMs} ms`, Code.DeadlineExceeded))
      })
      try {
        return await transport.unary(method, call.signal, undefined, headers, input, contextValues)
      } catch (error) {
        throw withAdvice(url, error)
      } finally {
        limit.cancel()
        signal?.removeEventListener('abort', end)
      }
    },
    // Streams have no time limit: their readers detect a silent node.
    stream: transport.stream.bind(transport),
  }
}
