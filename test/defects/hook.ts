/** Node imports this module first in each process and thread that has a defect. It edits the files as they are loaded. */
import { registerHooks } from 'node:module'
import { pathToFileURL } from 'node:url'
import { type Edit, pathOf } from './defect.ts'

/** The JSON in the variable `PLANTED_DEFECT`. An edited file creates the file `mark` once it has run to its end. */
export type PlantedEdits = readonly (Edit & { readonly mark?: string })[]

const edits = JSON.parse(process.env.PLANTED_DEFECT ?? '[]') as PlantedEdits
const editsByUrl = Map.groupBy(edits, ({ file }) => pathToFileURL(pathOf(file)).href)

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    const ofFile = editsByUrl.get(url)
    if (ofFile === undefined) return loaded
    const edited = ofFile.reduce((text, { from, to }) => text.replace(from, () => to), String(loaded.source))
    const { mark } = ofFile[0]!
    const end = mark === undefined ? '' : `process.getBuiltinModule('fs').writeFileSync(${JSON.stringify(mark)}, '')`
    return { ...loaded, source: `${edited}\n${end}` }
  },
})
