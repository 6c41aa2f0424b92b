/** The leaders of a cluster, and the wait until they stop changing. */
import { setTimeout as sleep } from 'node:timers/promises'
import { monotonicMs } from '../peers/process-figures.ts'
import type { BuiltCluster } from './built-cluster.ts'

const PATIENCE_MS = 120_000

/**
 * Waits until every partition has a leader, and none another one or a newer term for `calmMs`: elections, and the transfers
 * after them, are no idleness.
 *
 * @returns false where that takes too long
 */
export async function calm(
  cluster: BuiltCluster,
  partitions: number,
  calmMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const deadlineMs = monotonicMs() + PATIENCE_MS
  let before = await leadershipsOf(cluster)
  for (;;) {
    await sleep(calmMs, undefined, { signal })
    const now = await leadershipsOf(cluster)
    // The catalogue is one more.
    const isLed = now.size === partitions + 1 && ![...now.values()].some(({ leader }) => leader === 0)
    if (isLed && changed(before, now) === 0) return true
    if (monotonicMs() > deadlineMs) return false
    before = now
  }
}

interface Leadership {
  readonly leader: number
  readonly term: number
}

type Leaderships = ReadonlyMap<string, Leadership>

export async function leadershipsOf({ local }: BuiltCluster): Promise<Leaderships> {
  const { partitions } = await local.summary()
  return new Map(partitions.map(({ topic, partition, leader, term }) => [`${topic}/${partition}`, { leader, term }]))
}

/** Groups that have another leader than before, or the same in another term. */
export function changed(before: Leaderships, now: Leaderships): number {
  const isChanged = ([group, { leader, term }]: readonly [string, Leadership]): boolean => {
    const was = before.get(group)
    return was?.leader !== leader || was.term !== term
  }
  return [...now].filter(isChanged).length
}
