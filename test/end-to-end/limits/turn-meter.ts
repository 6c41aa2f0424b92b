/**
 * Loaded into a node with `--import`: measures the turns of its event loop in processor time, which other programs on the
 * machine do not lengthen. Whoever connects to the socket in `TURN_METER` gets the figures since the last connection.
 */
import { createServer } from 'node:net'
import { isMainThread } from 'node:worker_threads'

/** Processor time of the main thread. */
export interface Turns {
  readonly longestTurnMs: number
  /** Total CPU time of all measured turns. */
  readonly busyMs: number
}

function usedMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
}

function measure(path: string): void {
  let sinceMs = usedMs()
  let lastMs = sinceMs
  let longestTurnMs = 0
  const endTurn = (): void => {
    const nowMs = usedMs()
    longestTurnMs = Math.max(longestTurnMs, nowMs - lastMs)
    lastMs = nowMs
  }
  setInterval(endTurn, 2).unref()
  const server = createServer(socket => {
    endTurn()
    socket.end(JSON.stringify({ longestTurnMs, busyMs: lastMs - sinceMs } satisfies Turns))
    sinceMs = lastMs
    longestTurnMs = 0
  })
  server.listen(path).unref()
}

const { TURN_METER } = process.env
if (TURN_METER !== undefined && isMainThread && process.argv.includes('serve')) measure(TURN_METER)
