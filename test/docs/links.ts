/** Finds the relative links of a page. */
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

const ROOT = join(import.meta.dirname, '../..')

export interface Link {
  /** Path from the root of the repository. */
  readonly file: string
  readonly anchor: string | undefined
}

/** The text without blocks of code, in which brackets mean something else. */
export function proseOf(page: string, root = ROOT): string {
  return readFileSync(join(root, page), 'utf8')
    .replace(/^```.*?^```$/gms, '')
    .replace(/^ {4}.*$/gm, '')
}

export function linksOf(page: string, root = ROOT): readonly Link[] {
  const prose = proseOf(page, root).replace(/`[^`\n]*`/g, '')
  return [...prose.matchAll(/\[[^\]]*\]\(([^()\s]+)\)|\b(?:href|src|srcset)="([^"]+)"/g)]
    .map(([, markdown, html]) => markdown ?? html!)
    .filter(target => !/^[a-z]+:/.test(target))
    .map(target => {
      const [path = '', anchor] = target.split('#')
      return { file: path === '' ? page : join(dirname(page), path), anchor }
    })
}
