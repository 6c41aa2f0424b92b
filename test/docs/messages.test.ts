/**
 * The operators' pages quote messages of nodes and commands, so that people find them by what they read. Each quote has to
 * be in the sources. `…`, numbers, and names in capitals such as `node N` or `TOPIC/P` stand for what varies.
 */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const ROOT = join(import.meta.dirname, '../..')
const VARIES = /…|\b(?:[A-Z]+|TOPIC\/P|\d[\d,.]*)\b/
/** Commands, settings, routes and code are in backticks too; a message has three words or more, and none of these signs. */
const MESSAGE = /^(?:…|[a-zA-Z]+)(?: \S+){2,}$/
const NO_MESSAGE =
  /^(?:millrace|pnpm|npm|npx|curl|journalctl|systemctl|kubectl|init|tail|bench|expect|command|GET|POST|DELETE) |--|[{}[\]=|#]/

const sources = globSync('packages/*/src/**/*.ts', {
  cwd: ROOT,
  exclude: name => /\.test\.ts$|^gen$|^testing$/.test(name),
})
  .map(file => readFileSync(join(ROOT, file), 'utf8'))
  .join('\n')

const pages = globSync('docs/operate/*.md', { cwd: ROOT }).toSorted()

function messagesOf(page: string): readonly string[] {
  const prose = readFileSync(join(ROOT, page), 'utf8').replace(/^```.*?^```$/gms, '')
  const quotes = [...prose.matchAll(/`([^`]+)`/g)].map(([, quote]) => quote!.replace(/\s+/g, ' '))
  return quotes.filter(quote => MESSAGE.test(quote) && !NO_MESSAGE.test(quote))
}

/** The parts between what varies that the sources do not have. */
function unknownParts(message: string): readonly string[] {
  const parts = message.split(VARIES).map(part => part.trim())
  return parts.filter(part => part.includes(' ') && !sources.includes(part) && !isFilledIn(part))
}

/** Whether a template puts in one of the words: `leader in term` comes from `${role} in term`. */
function isFilledIn(part: string): boolean {
  const words = part.split(' ')
  return words.some((_, at) => {
    const [before, after] = [words.slice(0, at).join(' '), words.slice(at + 1).join(' ')]
    return sources.includes(before && `${before} \${`) && sources.includes(after && `} ${after}`)
  })
}

test.each(pages)('%s quotes messages that exist', page => {
  expect(messagesOf(page).filter(message => unknownParts(message).length > 0)).toEqual([])
})

test('messages are recognised', () => {
  const all = pages.flatMap(messagesOf)
  expect(all).toContain('node N is gone')
  expect(all.length).toBeGreaterThan(40)
  expect(unknownParts('node N has eaten the moon')).toEqual(['has eaten the moon'])
})
