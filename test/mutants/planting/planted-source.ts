/** Applies the edits in the variable `PLANTED_DEFECT` to a file that Node or Vitest is loading. */
import { type Edit, pathOf } from './defect.ts'

/** The JSON in that variable. An edited file creates the file `mark` once it has run to its end. */
export type PlantedEdits = readonly (Edit & { readonly mark?: string })[]

const edits = Map.groupBy(JSON.parse(process.env.PLANTED_DEFECT ?? '[]') as PlantedEdits, ({ file }) => pathOf(file))

/** Returns undefined if the file has no edits. */
export function plantedSource(source: unknown, path: string): string | undefined {
  const ofFile = edits.get(path)
  if (ofFile === undefined) return undefined
  const edited = ofFile.reduce((text, { from, to }) => text.replace(from, () => to), String(source))
  const { mark } = ofFile[0]!
  return mark ? `${edited}\nprocess.getBuiltinModule('fs').writeFileSync(${JSON.stringify(mark)}, '')` : edited
}
