/** Closes a node and starts it again in the same process, because only a start can replace its replica of the catalogue. */
import type { RunningNode } from './running-node.ts'

/**
 * @param signal aborts the wait for other nodes
 * @param onUnfit requests a restart. May be called before the start has ended
 */
export type StartNode = (signal: AbortSignal | undefined, onUnfit: () => void) => Promise<RunningNode>

/**
 * @param onFailure called if a restart fails
 * @returns a node that stands for the current run
 * @throws the error of the first start
 */
export async function restartingNode(
  start: StartNode,
  signal: AbortSignal | undefined,
  onFailure: (error: unknown) => void,
): Promise<RunningNode> {
  const closing = new AbortController()
  const closed = Promise.withResolvers<void>()
  let run = await startFit(start, signal)

  const restartWhenUnfit = async (): Promise<void> => {
    for (;;) {
      await Promise.race([run.unfit, closed.promise])
      await run.node.close()
      if (closing.signal.aborted) return
      run = await startFit(start, closing.signal)
    }
  }
  const ended = restartWhenUnfit().catch((error: unknown) => {
    if (!closing.signal.aborted) onFailure(error)
    else if (error !== closing.signal.reason) throw error
  })
  const close = (): Promise<void> => {
    closing.abort()
    closed.resolve()
    // The node must refuse new work from this call on.
    void run.node.close().catch(() => undefined)
    return ended
  }
  return {
    ...run.node,
    get context() {
      return run.node.context
    },
    close,
    [Symbol.asyncDispose]: close,
  }
}

/** Starts the node, and once more if the start itself finds the catalogue unfit. */
async function startFit(
  start: StartNode,
  signal: AbortSignal | undefined,
  mayRepeat = true,
): Promise<{ readonly node: RunningNode; readonly unfit: Promise<void> }> {
  const unfit = Promise.withResolvers<void>()
  let isUnfit = false
  try {
    const node = await start(signal, () => {
      isUnfit = true
      unfit.resolve()
    })
    return { node, unfit: unfit.promise }
  } catch (error) {
    if (isUnfit && mayRepeat) return await startFit(start, signal, false)
    throw error
  }
}
