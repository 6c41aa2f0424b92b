/** Waits for a new cluster to raise its feature level, which it does just after startup. */
import { performance, sleep } from '@millrace/record/real-timers'
import type { BrokerContext } from '../cluster/broker-context.ts'

/** How long calls wait for a new cluster to reach its feature level, instead of being rejected just after startup. */
const LEVEL_WAIT_MS = 5_000
const LEVEL_CHECK_MS = 5

/** Resolves when the feature level does not rise any more, or after 5 s. */
export async function awaitFeatureLevel({ topics, stopping }: BrokerContext, signal: AbortSignal): Promise<void> {
  const deadline = performance.now() + LEVEL_WAIT_MS
  while (topics.isFeatureLevelRising && performance.now() < deadline && !stopping.aborted && !signal.aborted)
    await sleep(LEVEL_CHECK_MS)
}
