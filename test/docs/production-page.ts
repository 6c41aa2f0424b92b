/** The commands and files of the manual's steps for a secure cluster and for Keycloak, for the tests that follow them. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

const read = (page: string): string => readFileSync(join(import.meta.dirname, '../../docs/operate', page), 'utf8')
const PAGE = read('production.md') + /^## Keycloak.*?(?=^## )/ms.exec(read('sign-in.md'))![0]
/** The sections by their second- and third-level headings. */
const SECTIONS: ReadonlyMap<string, string> = new Map(
  PAGE.split(/^###? /m)
    .slice(1)
    .map(text => [text.slice(0, text.indexOf('\n')), text]),
)

export const TITLES: readonly string[] = [...SECTIONS.keys()]

/** The sections with commands that test/interop/keycloak follows. */
export const ACCOUNT_STEPS = [
  'Prepare Keycloak',
  'Tell the nodes',
  'Log in with the command',
  'Sign in from programs',
  'Lock somebody out',
] as const

/** The blocks of commands of a section. */
export function commandsOf(title: string): readonly string[] {
  const prose = sectionOf(title).replace(/^```.*?^```$/gms, '')
  return [...prose.matchAll(/(?:^ {4}.*\n)+/gm)].map(([block]) => block)
}

/** The files that a section tells to save, by their names. */
export function filesOf(title: string): ReadonlyMap<string, string> {
  const blocks = sectionOf(title).matchAll(/^Save this as `([^`]+)`.*?^```\w+\n(.*?)^```$/gms)
  return new Map([...blocks].map(([, name, text]) => [name!, text!]))
}

/** The lines that a section tells to add to `millrace.yaml`. */
export function settingsOf(title: string): string {
  return /^```yaml\n(.*?)^```$/ms.exec(sectionOf(title))![1]!
}

function sectionOf(title: string): string {
  const section = SECTIONS.get(title)
  if (section === undefined) throw new Error(`the manual has no section "${title}"`)
  return section
}
