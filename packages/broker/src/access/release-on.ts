import type { Hold } from './allowance.ts'

/** Releases a memory reservation when the signal fires, unless it was released earlier. */
export function releaseOn(signal: AbortSignal, hold: Hold): Hold {
  const release = (): void => {
    signal.removeEventListener('abort', release)
    hold.release()
  }
  if (signal.aborted) hold.release()
  else signal.addEventListener('abort', release)
  return { resize: bytes => hold.resize(bytes), release }
}
