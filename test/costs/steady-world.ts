/**
 * A simulated world whose network, disks and processors have constant delays. Drawn delays decide which messages share
 * an entry or a read, so a harmless change that shifts the random numbers would move the counts of a group by up to a
 * fifth.
 */
import { RandomStream } from '../../packages/testkit/src/simulation/base/random-stream.ts'
import { SimulatedWorld } from '../../packages/testkit/src/world/index.ts'

class SteadyStream extends RandomStream {
  override exponential(mean: number): number {
    return Math.max(1, Math.round(mean))
  }
}

export class SteadyWorld extends SimulatedWorld {
  override stream(name: string): RandomStream {
    return new SteadyStream(this.seed, name)
  }
}
