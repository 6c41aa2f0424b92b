/** Plants a defect for one search, and decides whether the search has detected it. */
import { existsSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Defect, misfitsOf } from './defect.ts'
import type { PlantedEdits } from './planted-source.ts'

/** Returns this process's environment, with the variables that plant the edits. */
export function environmentWith(edits: PlantedEdits): NodeJS.ProcessEnv {
  const hook = `--import=${new URL('hook.ts', import.meta.url)}`
  const { NODE_OPTIONS = '' } = process.env
  return { ...process.env, NODE_OPTIONS: `${NODE_OPTIONS} ${hook}`, PLANTED_DEFECT: JSON.stringify(edits) }
}

/**
 * @param search starts processes or threads from the sources with `env`, which plants the defect in them and in their
 * children. It returns what went wrong there, or undefined. It must throw if they do not start.
 * @returns the finding. The caller must make sure that the search finds nothing without the defect.
 * @throws Error if the defect does not fit, was not loaded, uses an undefined name, or was not found
 */
export async function detect(
  defect: Defect,
  search: (env: NodeJS.ProcessEnv) => Promise<string | undefined>,
): Promise<string> {
  const misfits = misfitsOf(defect)
  if (misfits.length > 0) throw new Error(misfits.join('\n'))
  using folder = mkdtempDisposableSync(join(tmpdir(), 'millrace-defect-'))
  const edits = defect.edits.map(edit => ({ ...edit, mark: join(folder.path, encodeURIComponent(edit.file)) }))
  const finding = await search(environmentWith(edits))
  const unloaded = edits.find(({ mark }) => !existsSync(mark))
  if (unloaded !== undefined) throw new Error(`Node did not load ${unloaded.file}, or the file threw while loading`)
  if (finding === undefined) throw new Error('the defect was not found')
  if (/ReferenceError|\w is not defined/.test(finding)) throw new Error(`the defect uses an undefined name: ${finding}`)
  return finding
}
