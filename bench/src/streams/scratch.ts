/** What one measurement needs around its servers: a folder, and probes in the processes that it starts. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Probes } from '../profile/probes.ts'

/** An empty folder in `parent`, which is removed with the stack. */
export function scratchFolder(parent: string, stack: AsyncDisposableStack): string {
  const folder = mkdtempSync(join(parent, 'millrace-streams-'))
  stack.defer(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** Every Node process that is started before the stack is disposed of has a probe. */
export function installProbes(stack: AsyncDisposableStack): Probes {
  const probes = new Probes(scratchFolder(tmpdir(), stack))
  stack.use(probes.install())
  return probes
}
