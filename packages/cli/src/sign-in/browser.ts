/** Opens a page in the user's browser. No shell sees the address, which comes from the provider. */
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { delimiter, win32 } from 'node:path'

/** A browser executable and its arguments. The URL replaces `%s`, or is appended. */
export type BrowserCommand = readonly string[]

/** Returns the browser commands to try, in order. Empty if the user would not see a browser, as over SSH. */
export function browserCommands(
  env: NodeJS.ProcessEnv = process.env,
  platform: NodeJS.Platform = process.platform,
): readonly BrowserCommand[] {
  const chosen = env.BROWSER?.trim()
  if (chosen) {
    if (existsSync(chosen)) return [[chosen]]
    if (!/\s/.test(chosen)) return chosen.split(delimiter).flatMap(program => (program === '' ? [] : [[program]]))
    const words = [...chosen.matchAll(/"([^"]*)"|'([^']*)'|\S+/g)]
    return [words.map(([word, inDouble, inSingle]) => inDouble ?? inSingle ?? word)]
  }
  if (env.SSH_CONNECTION || env.SSH_TTY) return []
  if (platform === 'darwin') return [['open']]
  if (platform === 'win32')
    return [[win32.join(env.SystemRoot ?? 'C:\\Windows', 'System32', 'rundll32.exe'), 'url.dll,FileProtocolHandler']]
  return env.DISPLAY || env.WAYLAND_DISPLAY ? [['xdg-open'], ['wslview']] : []
}

/**
 * Does not wait for the browser, which may outlive the command.
 *
 * @param onFailure called if the program starts, and then ends with an error
 * @returns whether one of the programs has started
 */
export async function openBrowser(
  commands: readonly BrowserCommand[],
  { href }: URL,
  onFailure: (problem: string) => void,
): Promise<boolean> {
  for (const [program = '', ...words] of commands) {
    const hasPlaceholder = words.some(word => word.includes('%s'))
    const args = hasPlaceholder ? words.map(word => word.replaceAll('%s', () => href)) : [...words, href]
    // Detach the browser, so that Ctrl-C does not close it.
    const child = spawn(program, args, { stdio: 'ignore', detached: true })
    child.unref()
    child.once('exit', code => {
      if (code) onFailure(`${program} has ended with exit code ${code}`)
    })
    const hasStarted = await new Promise<boolean>(resolve => {
      child.once('spawn', () => resolve(true)).once('error', () => resolve(false))
    })
    if (hasStarted) return true
  }
  return false
}
