/**
 * Digests of simulated runs, which show that a change of structure has left behaviour as it was. Invariants cannot show that:
 * a replica may compute another state and still break none of them.
 */
import { createHash } from 'node:crypto'
import { pathToFileURL } from 'node:url'
import type * as topics from '../../../packages/topics/src/partitions.ts'
import { loadSmall, type SmallRun, type SmallSimulation, type Sources } from './sources.ts'

export interface Digest extends SmallRun {
  /** Hash of every line of the trace. */
  readonly trace: string
  /** Hash of every key and value that a checkpoint has written or deleted. */
  readonly checkpoints: string
}

/** Runs seeds of a simulation of partitions in this thread. Nothing else may write checkpoints there meanwhile. */
export async function* digests(
  sources: Sources,
  name: SmallSimulation,
  seeds: Iterable<number>,
): AsyncGenerator<Digest> {
  if (name === 'changes' || name === 'elections')
    throw new RangeError(`--only ${name}: only simulations of partitions have a digest`)
  const entry = pathToFileURL(`${sources}/packages/topics/src/partitions.ts`).href
  const { prototype } = ((await import(entry)) as typeof topics).MemoryStateStore
  const { commit } = prototype
  let trace = createHash('md5')
  let checkpoints = createHash('md5')
  prototype.commit = function (group, checkpoint) {
    for (const { key, value } of checkpoint.puts) checkpoints.update(key).update(value)
    for (const key of checkpoint.deletes) checkpoints.update(key)
    return commit.call(this, group, checkpoint)
  }
  try {
    const run = await loadSmall(sources, name, line => void trace.update(line))
    for (const seed of seeds) {
      trace = createHash('md5')
      checkpoints = createHash('md5')
      yield { ...(await run(seed)), trace: trace.digest('hex'), checkpoints: checkpoints.digest('hex') }
    }
  } finally {
    prototype.commit = commit
  }
}
