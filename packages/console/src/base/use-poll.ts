/**
 * A hook that polls while the tab is visible. After an error it keeps the last data, unless the resource was deleted.
 */
import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import { CallError } from './call.ts'

export interface Polled<T> {
  /** The latest polled data. Undefined until the first response arrives. */
  readonly data: T | undefined
  readonly error: CallError | undefined
  /** When the latest poll response arrived, on the browser's clock. */
  readonly atMs: number
  readonly reload: () => void
}

const NOTHING = { data: undefined, error: undefined, atMs: 0 }
/** Backoff after a retryable error, regardless of the polling interval. */
const RETRY_MS = 2_000
const GONE_CODES: readonly string[] = ['UNKNOWN_TOPIC', 'UNKNOWN_GROUP', 'UNKNOWN_STREAM', 'STREAM_GONE']

/**
 * @param subject identifies the polled resource; changing it discards the data
 * @param everyMs polling interval; 0 stops after the first success
 */
export function usePoll<T>(load: (signal: AbortSignal) => Promise<T>, subject: string, everyMs = 2_000): Polled<T> {
  const [state, setState] = useState<{ readonly subject: string } & Omit<Polled<T>, 'reload'>>({ subject, ...NOTHING })
  const [turn, setTurn] = useState(0)
  const latest = useRef(load)
  latest.current = load
  useEffect(() => {
    const stop = new AbortController()
    let timer: ReturnType<typeof setTimeout> | undefined
    const poll = async (): Promise<void> => {
      if (document.hidden) {
        document.addEventListener('visibilitychange', poll, { once: true, signal: stop.signal })
        return
      }
      let waitMs = everyMs
      try {
        const data = await latest.current(stop.signal)
        if (!stop.signal.aborted) setState({ subject, data, error: undefined, atMs: Date.now() })
      } catch (error) {
        if (stop.signal.aborted) return
        const { code, message } = error instanceof CallError ? error : { code: 'INTERNAL', message: String(error) }
        // Drop the "outcome unknown" flag, since a poll changes nothing.
        const shown = new CallError(code, message)
        const isGone = GONE_CODES.includes(shown.code)
        setState(before => ({ ...(before.subject === subject && !isGone ? before : NOTHING), subject, error: shown }))
        if (shown.isRetryable) waitMs = RETRY_MS
      }
      if (waitMs > 0 && !stop.signal.aborted) timer = setTimeout(poll, waitMs)
    }
    void poll()
    return () => {
      stop.abort()
      clearTimeout(timer)
    }
  }, [subject, everyMs, turn])
  const reload = useCallback(() => setTurn(before => before + 1), [])
  const known = state.subject === subject ? state : NOTHING
  return { data: known.data, error: known.error, atMs: known.atMs, reload }
}
