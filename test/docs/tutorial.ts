/**
 * Follows docs/tutorial.md as its reader does. The title of each block says what it is: a file to save, commands for a
 * terminal, or lines that this terminal prints, in any order.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { Shell } from './shell.ts'

const PAGE = readFileSync(join(import.meta.dirname, '../../docs/tutorial.md'), 'utf8')
const [SETUP, ...STEPS] = Array.from(
  PAGE.matchAll(/^```(\w+)(?: title="([^"]+)")?\n(.*?)^```$/gms),
  ([, language = '', title = '', text = '']) => ({ language, title, text }),
)
/** The commands of the other terminals run until Ctrl-C. */
const ENDING_TERMINAL = 'terminal 2'

/**
 * @param folder has the packed package in `millrace`
 * @returns the folder of the project
 */
export async function createProject(folder: string): Promise<string> {
  await new Shell(folder, SETUP!.text).succeeded()
  return join(folder, 'shop')
}

/** @param port replaces the default port of `millrace dev` */
export async function followTutorial(project: string, port: number): Promise<void> {
  const terminals = new Map<string, Shell>()
  const interrupt = async (name: string): Promise<void> => {
    await terminals.get(name)?.signal('SIGINT')
    await terminals.get(name)?.succeeded()
  }
  onTestFinished(async () => {
    for (const shell of terminals.values()) await shell.signal('SIGKILL')
  })
  for (const { language, title, text: shown } of STEPS) {
    const text = shown.replaceAll(':7070', `:${port}`).replace('millrace dev', `millrace dev --port ${port}`)
    const [terminal = '', afterCtrlC] = title.split(', ')
    if (language === 'ts') writeFileSync(join(project, title), text)
    else if (language === 'sh') {
      await interrupt(terminal)
      const shell = new Shell(project, `export MILLRACE_URL=http://127.0.0.1:${port}\n${text}`)
      terminals.set(terminal, shell)
      if (terminal === ENDING_TERMINAL) await shell.succeeded()
    } else {
      if (afterCtrlC !== undefined) await interrupt(terminal)
      await terminals.get(terminal)!.printed(text)
    }
  }
  await terminals.get('terminal 1')!.signal('SIGINT')
}
