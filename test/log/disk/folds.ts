/** Explores every crash point of a compaction and of a purge. */
import { CRASHES, exploreFoldCrashes, FOLD_KINDS } from '../../../packages/topics/src/testing/fold-crashes.ts'
import { type Part, passed } from './verdict.ts'

export function foldParts(seeds: number): readonly Part[] {
  return FOLD_KINDS.map(kind => ({
    name: `crash at every operation of a fold: ${kind}`,
    async run() {
      let states = 0
      for (let seed = 1; seed <= seeds; seed++)
        for (const crash of CRASHES) states += await exploreFoldCrashes(kind, crash, seed)
      return passed(`${states} crash states visited`)
    },
  }))
}
