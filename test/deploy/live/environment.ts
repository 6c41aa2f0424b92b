/** Support for tests on real infrastructure. They use only what a `TEST_` variable names, never the user's defaults. */
import { join } from 'node:path'
import { onTestFinished, type TestContext } from 'vitest'
import { type Command, CommandRunner } from '../../docs/shell-commands.ts'
import { temporaryFolder } from '../../end-to-end/base/testkit.ts'

export const CHECKOUT: string = join(import.meta.dirname, '../../..')

/** Enough to build the image without a cache, or to wait for pods that use their whole grace period. */
export const TIMEOUT_MS = 900_000

/** Skips the test if the environment variable is missing or empty. */
export function requireVariable({ skip }: TestContext, name: string): string {
  return process.env[name] || skip(`needs ${name}`)
}

/** Returns a path for a terminal's home folder, which is deleted when the test ends. */
export function newHome(): string {
  const folder = temporaryFolder('deploy')
  onTestFinished(() => folder[Symbol.dispose]())
  return join(folder.path, 'home')
}

/** Returns a runner in a copy of the tracked files, because the pages write into the reader's clone. */
export async function runnerInClone(commands: readonly Command[]): Promise<CommandRunner> {
  const page = new CommandRunner(newHome(), commands)
  await page.terminal.run(`set -o pipefail; (cd '${CHECKOUT}'; git ls-files -z | tar -cf - --null -T -) | tar -xf -`)
  return page
}
