/** A hook that loads pages of streams until it has enough, the list ends, or the user stops it. */
import { useEffect, useState } from 'preact/hooks'
import { CallError, call } from '../base/call.ts'
import { type StreamInfo, stateOf } from './stream-text.ts'

interface ListState {
  /** The streams found so far, newest first. */
  readonly streams: readonly StreamInfo[]
  readonly cursor: string
  /** Number of records still to be scanned. Undefined before the first response. */
  readonly left: number | undefined
  readonly isFinished: boolean
  readonly isIncomplete: boolean
}

export interface StreamList extends ListState {
  readonly isRunning: boolean
  readonly error: CallError | undefined
  readonly loadMore: () => void
  readonly stop: () => void
}

/** Loading pauses after this many streams, until the user asks for more. */
const ENOUGH = 100
export const STREAMS_MAX = 2_000

const NOTHING: ListState = { streams: [], cursor: '', left: undefined, isFinished: false, isIncomplete: false }

/**
 * Loads a topic's streams. Remount the component to change the topic or filter.
 * @param wantedState state to filter by; empty matches any
 */
export function useStreamList(topic: string, prefix: string, wantedState: string): StreamList {
  const [state, setState] = useState(NOTHING)
  const [wanted, setWanted] = useState(ENOUGH)
  const [error, setError] = useState<CallError>()
  const isRunning = !state.isFinished && state.streams.length < wanted && error === undefined
  useEffect(() => {
    if (!isRunning) return
    const stop = new AbortController()
    call('StreamService', 'listStreams', { topic, prefix, cursor: state.cursor, size: ENOUGH }, stop.signal).then(
      ({ streams, cursor, left, isIncomplete }) => {
        if (stop.signal.aborted) return
        setState({
          streams: [...state.streams, ...streams.filter(info => wantedState === '' || stateOf(info) === wantedState)],
          cursor,
          left: Number(left),
          isFinished: cursor === '',
          isIncomplete: state.isIncomplete || isIncomplete,
        })
      },
      (reason: unknown) => {
        if (!stop.signal.aborted)
          setError(reason instanceof CallError ? reason : new CallError('INTERNAL', String(reason)))
      },
    )
    return () => stop.abort()
  }, [state, isRunning])
  const loadMore = (): void => {
    setError(undefined)
    setWanted(state.streams.length + ENOUGH)
  }
  return { ...state, isRunning, error, loadMore, stop: () => setWanted(0) }
}
