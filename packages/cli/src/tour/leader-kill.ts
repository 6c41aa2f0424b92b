/**
 * Kills a leader while it has unacknowledged batches. SIGSTOP freezes it first, so that it cannot acknowledge them
 * between the check and the SIGKILL.
 */
import { sleep } from '@millrace/record/real-timers'
import type { NodeProcess } from '../local-cluster/node-process.ts'
import { CliError } from '../terminal/cli-error.ts'
import { monotonicMs } from './timeline.ts'
import type { FromProducer } from './tour-messages.ts'
import type { TourProcess } from './tour-process.ts'

/**
 * Maximum time for which the leader is frozen. It is well below the election timeout, so that followers do not react
 * before the kill.
 */
const HOLD_MS_MAX = 1000

/**
 * @param led the partitions that the node leads
 * @returns the moment of the kill, see monotonicMs
 */
export async function killLeader(
  victim: NodeProcess,
  producer: TourProcess<FromProducer>,
  led: ReadonlySet<number>,
  signal: AbortSignal,
): Promise<number> {
  // Windows has no SIGSTOP, so there the node may acknowledge the batches before it is killed.
  if (process.platform !== 'win32') victim.kill('SIGSTOP')
  producer.child.send({ type: 'continue' })
  const deadline = monotonicMs() + HOLD_MS_MAX
  while (!(await hasUnacknowledged(producer, led))) {
    signal.throwIfAborted()
    if (monotonicMs() > deadline) {
      await victim.crash()
      throw new CliError(`the producer sent nothing to node ${victim.node} before it was killed; try a longer --input`)
    }
    await sleep(2)
  }
  const killedAt = monotonicMs()
  await victim.crash()
  return killedAt
}

async function hasUnacknowledged(producer: TourProcess<FromProducer>, led: ReadonlySet<number>): Promise<boolean> {
  producer.forget('inflight')
  producer.child.send({ type: 'report' })
  const { batches } = await producer.message('inflight')
  return batches.some((count, partition) => led.has(partition) && count > 0)
}
