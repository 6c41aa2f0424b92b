/** A defect is a list of edits of source text. Edits apply while Node loads a file, and never change the checkout. */
import { existsSync, readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { join } from 'node:path'

type Package = 'record' | 'raft-core' | 'log-store' | 'raft-node' | 'topics' | 'broker' | 'client' | 'cli'

/** The folders whose sources are not in packages/NAME/src. */
const FOLDERS = { simulation: 'packages/testkit/src/simulation', kv: 'examples/kv/src', test: 'test' } as const

/** A package or a name in {@link FOLDERS}, followed by a path in its sources. */
export type SourceFile = `${Package | keyof typeof FOLDERS}/${string}`

export interface Edit {
  readonly file: SourceFile
  /** The text to replace. It must occur exactly once. Later edits of a file see the earlier ones. */
  readonly from: string
  readonly to: string
}

export interface Defect {
  readonly name: string
  readonly edits: readonly Edit[]
  /** The tests that must fail with the defect, if Vitest is to find it: a file, and a literal part of their titles. */
  readonly test?: readonly [file: SourceFile, title: string]
}

/** The root of this repository. */
export const CHECKOUT: string = join(import.meta.dirname, '../../..')

export function pathOf(file: SourceFile): string {
  const [name = '', ...rest] = file.split('/')
  return join(CHECKOUT, FOLDERS[name as keyof typeof FOLDERS] ?? `packages/${name}/src`, ...rest)
}

/** Says why the defect no longer fits the sources. The list is empty if it fits. */
export function misfitsOf({ name, edits, test }: Defect): readonly string[] {
  const misfits: string[] = []
  const texts = new Map<SourceFile, string>()
  for (const { file, from, to } of edits) {
    const parts = (texts.get(file) ?? textOf(file)).split(from)
    if (parts.length !== 2) misfits.push(`${file} contains the text to replace ${parts.length - 1} times, not once`)
    texts.set(file, parts.join(to))
  }
  for (const [file, text] of texts) if (!isTypeScript(text)) misfits.push(`${file} does not parse`)
  if (test !== undefined && !textOf(test[0]).includes(test[1])) misfits.push(`${test[0]} has no test "${test[1]}"`)
  return misfits.map(misfit => `${name}: ${misfit}`)
}

function textOf(file: SourceFile): string {
  return existsSync(pathOf(file)) ? readFileSync(pathOf(file), 'utf8') : ''
}

function isTypeScript(text: string): boolean {
  try {
    stripTypeScriptTypes(text)
    return true
  } catch {
    return false
  }
}
