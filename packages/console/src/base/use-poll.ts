/** Asks again and again while somebody looks. What came last stays when an answer is missing, unless it was deleted. */
import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import { CallError } from './call.ts'

export interface Polled<T> {
  /** Undefined: nothing has come yet. */
  readonly data: T | undefined
  readonly error: CallError | undefined
  /** When `data` came, by the clock of the browser. */
  readonly atMs: number
  readonly reload: () => void
}

const NOTHING = { data: undefined, error: undefined, atMs: 0 }
/** After an error that may pass, however seldom the answer is needed otherwise. */
const AGAIN_MS = 2_000
const GONE_CODES: readonly string[] = ['UNKNOWN_TOPIC', 'UNKNOWN_GROUP', 'UNKNOWN_STREAM', 'STREAM_GONE']

/**
 * @param subject what is asked for: another one starts from nothing
 * @param everyMs 0: until there is an answer
 */
export function usePoll<T>(load: (signal: AbortSignal) => Promise<T>, subject: string, everyMs = 2_000): Polled<T> {
  const [state, setState] = useState<{ readonly subject: string } & Omit<Polled<T>, 'reload'>>({ subject, ...NOTHING })
  const [turn, setTurn] = useState(0)
  const latest = useRef(load)
  latest.current = load
  useEffect(() => {
    const stop = new AbortController()
    let timer: ReturnType<typeof setTimeout> | undefined
    const look = async (): Promise<void> => {
      if (document.hidden) {
        document.addEventListener('visibilitychange', look, { once: true, signal: stop.signal })
        return
      }
      let waitMs = everyMs
      try {
        const data = await latest.current(stop.signal)
        if (!stop.signal.aborted) setState({ subject, data, error: undefined, atMs: Date.now() })
      } catch (error) {
        if (stop.signal.aborted) return
        const { code, message } = error instanceof CallError ? error : { code: 'INTERNAL', message: String(error) }
        // Without its outcome: looking changes nothing.
        const shown = new CallError(code, message)
        const isGone = GONE_CODES.includes(shown.code)
        setState(before => ({ ...(before.subject === subject && !isGone ? before : NOTHING), subject, error: shown }))
        if (shown.mayPass) waitMs = AGAIN_MS
      }
      if (waitMs > 0 && !stop.signal.aborted) timer = setTimeout(look, waitMs)
    }
    void look()
    return () => {
      stop.abort()
      clearTimeout(timer)
    }
  }, [subject, everyMs, turn])
  const reload = useCallback(() => setTurn(before => before + 1), [])
  const known = state.subject === subject ? state : NOTHING
  return { data: known.data, error: known.error, atMs: known.atMs, reload }
}
