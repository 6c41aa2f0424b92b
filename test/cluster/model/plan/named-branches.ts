/** Finds the rare branches that the product names, so that no list of them has to be kept. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RareBranches } from '@millrace/record'

export interface BranchName {
  readonly name: string
  readonly kind: keyof RareBranches
}

const PACKAGES = join(import.meta.dirname, '../../../../packages')
const NAMING = /invariants\?\.(reached|pause|sometimes)\(\s*'([^']+)'/g

/** In the order of their names. */
export function namedBranches(): BranchName[] {
  return globSync('*/src/**/*.ts', { cwd: PACKAGES })
    .filter(file => !file.endsWith('.test.ts'))
    .flatMap(file => [...readFileSync(join(PACKAGES, file), 'utf8').matchAll(NAMING)])
    .map(([, kind, name]) => ({ name: name!, kind: kind as BranchName['kind'] }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}
