import type { Hold } from './allowance.ts'

/** Keeps bytes counted until the signal fires, unless they are released before. */
export function releaseOn(signal: AbortSignal, hold: Hold): Hold {
  const release = (): void => {
    signal.removeEventListener('abort', release)
    hold.release()
  }
  if (signal.aborted) hold.release()
  else signal.addEventListener('abort', release)
  return { resize: bytes => hold.resize(bytes), release }
}
