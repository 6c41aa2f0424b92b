/** The checks of `pnpm check` on the manual and on docstrings. Each returns one line for each problem. */
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseSync } from 'rolldown/utils'

const GUARANTEES = 'docs/concepts/guarantees.md'

const read = (root: string, file: string): string => readFileSync(join(root, file), 'utf8')

/** Each list item of the page is a guarantee, and needs a comment `<!-- FILE: part of a test's title -->`. */
export function untestedGuarantees(root: string): readonly string[] {
  const guarantees = read(root, GUARANTEES).split(/^- /m).slice(1)
  if (guarantees.length === 0) return [`${GUARANTEES} lists no guarantee`]
  return guarantees.flatMap(guarantee => {
    const tests = [...guarantee.matchAll(/<!-- (\S+): (.+) -->/g)]
    if (tests.length === 0) return `this guarantee names no test: ${guarantee.split('\n')[0]}`
    return tests.flatMap(([, file = '', title = '']) =>
      existsSync(join(root, file)) && readWithoutComments(root, file).includes(title)
        ? []
        : `${file} has no test "${title}"`,
    )
  })
}

function readWithoutComments(root: string, file: string): string {
  const source = read(root, file)
  const { comments } = parseSync(file, source)
  return comments.reduceRight((code, { start, end }) => `${code.slice(0, start)}\n${code.slice(end)}`, source)
}

/** Finds docstrings that begin with "Of", and so leave out the noun that they describe. */
export function docstringsWithoutSubject(root: string): readonly string[] {
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '*.ts', '*.tsx', '*.mjs']
  const files = execFileSync('git', list, { cwd: root, encoding: 'utf8' }).split('\0')
  return files
    .filter(file => file !== '' && existsSync(join(root, file)))
    .flatMap(file => {
      const text = read(root, file)
      return [...text.matchAll(/\/\*\*[\s*]*Of\s/g)].map(
        ({ index }) => `${file}:${text.slice(0, index).split('\n').length}: name the subject before "Of"`,
      )
    })
}
