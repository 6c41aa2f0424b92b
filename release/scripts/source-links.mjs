/**
 * The maintainers' pages link to sources, which the package lacks. In the package, each such link becomes its text and
 * the source's path. npm packs the checkout itself, so the pages are rewritten before it does, and restored afterwards.
 * Restoring must never overwrite an edit.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'

const MAINTAINERS_FOLDERS = ['docs/decisions', 'docs/internals']
const SOURCES = /^(bench|packages|release|test)\//
const ORIGINALS = 'node_modules/.cache/millrace-unpacked-pages.json'

/**
 * Rewrites the pages below `root`, and keeps their originals for `restoreSourceLinks`.
 *
 * @param {string} root
 */
export function removeSourceLinks(root) {
  // An interrupted pack leaves rewritten pages, which must not be taken for the originals.
  restoreSourceLinks(root)
  const pages = MAINTAINERS_FOLDERS.flatMap(folder => readdirSync(join(root, folder)).map(name => `${folder}/${name}`))
  const originals = ['CONTRIBUTING.md', ...pages]
    .filter(page => page.endsWith('.md'))
    .map(page => ({ page, text: readFileSync(join(root, page), 'utf8') }))
  mkdirSync(dirname(join(root, ORIGINALS)), { recursive: true })
  writeFileSync(join(root, ORIGINALS), JSON.stringify(originals))
  for (const { page, text } of originals) writeFileSync(join(root, page), withoutSourceLinks(page, text))
}

/** @param {string} root */
export function restoreSourceLinks(root) {
  const originals = join(root, ORIGINALS)
  if (!existsSync(originals)) return
  for (const { page, text } of JSON.parse(readFileSync(originals, 'utf8'))) {
    const file = join(root, page)
    if (existsSync(file) && readFileSync(file, 'utf8') === withoutSourceLinks(page, text)) writeFileSync(file, text)
  }
  rmSync(originals)
}

/**
 * @param {string} page the page's path from the root
 * @param {string} text
 */
function withoutSourceLinks(page, text) {
  return text.replace(/\[([^[\]]*)\]\(([^()\s]+)\)/g, (link, label, target) => {
    const path = posix.join(posix.dirname(page), target)
    return SOURCES.test(path) ? `${label} (\`${path}\`)` : link
  })
}
