/** Loaded before a node or command: plants the defect that `PLANTED_DEFECT` names, as its file is loaded. */
import { registerHooks } from 'node:module'
import { pathToFileURL } from 'node:url'
import { pathIn } from '../simulation/mutant-copy.ts'
import { CHECKOUT } from '../simulation/sources.ts'
import { MEETING_DEFECTS } from './defects.ts'

for (const { file, from, to } of MEETING_DEFECTS.find(({ name }) => name === process.env.PLANTED_DEFECT)!.edits) {
  const edited = pathToFileURL(pathIn(CHECKOUT, file)).href
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context)
      return url === edited ? { ...loaded, source: String(loaded.source).replace(from, to) } : loaded
    },
  })
}
