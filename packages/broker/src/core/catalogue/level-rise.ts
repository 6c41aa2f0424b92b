/** New clusters reach their feature level within the first moments. */
import { performance, sleep } from '@millrace/record/real-timers'
import type { BrokerContext } from '../cluster/broker-context.ts'

/** How long a new cluster may take to reach its feature level. Without it, much would be refused in the first moments. */
const LEVEL_WAIT_MS = 5_000
const LEVEL_CHECK_MS = 5

/** Resolves when the feature level does not rise any more, or after 5 s. */
export async function levelHasRisen({ topics, stopping }: BrokerContext, signal: AbortSignal): Promise<void> {
  const deadline = performance.now() + LEVEL_WAIT_MS
  while (topics.isFeatureLevelRising && performance.now() < deadline && !stopping.aborted && !signal.aborted)
    await sleep(LEVEL_CHECK_MS)
}
