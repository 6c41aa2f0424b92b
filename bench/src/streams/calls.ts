/** Many calls, and waiting for them. */

/** For each number below `count`, with at most `inFlight` calls at a time. Rejects with the first failure, and then starts no more. */
export async function callEach(
  count: number,
  inFlight: number,
  call: (number: number) => Promise<unknown>,
): Promise<void> {
  let next = 0
  const work = async (): Promise<void> => {
    try {
      while (next < count) await call(next++)
    } finally {
      next = count
    }
  }
  await Promise.all(Array.from({ length: inFlight }, work))
}

/** Rejects with the reason of the signal if that comes first. The work is not ended: its system is about to be. */
export async function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise: aborted, reject } = Promise.withResolvers<never>()
  const onAbort = (): void => reject(signal.reason)
  if (signal.aborted) onAbort()
  signal.addEventListener('abort', onAbort)
  try {
    return await Promise.race([work, aborted])
  } finally {
    signal.removeEventListener('abort', onAbort)
  }
}
