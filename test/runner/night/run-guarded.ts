/** Runs a program below `guard.ts`, so that it cannot outlive this process. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { stripVTControlCharacters } from 'node:util'
import type { Program } from './night-suite.ts'

const GUARD = fileURLToPath(new URL('./guard.ts', import.meta.url))
/** A daemon that has escaped the guard may hold the pipes open indefinitely. */
const LAST_OUTPUT_MS = 5_000

/**
 * @param stop ends the program. Later lines are dropped, because a test fails when its processes are ended.
 * @returns how the program has ended, or undefined for the exit code 0
 */
export async function runGuarded(
  { command, env }: Program,
  stop: AbortSignal,
  onLine: (line: string) => void,
): Promise<string | undefined> {
  // The guard has its own process group, so that Ctrl-C reaches only this process.
  const guard = spawn(process.execPath, [GUARD, ...command], { env: { ...process.env, ...env }, detached: true })
  const closeInput = (): void => void guard.stdin.destroy()
  stop.addEventListener('abort', closeInput)
  for (const input of [guard.stdout, guard.stderr])
    createInterface({ input }).on('line', line => {
      if (!stop.aborted) onLine(stripVTControlCharacters(line))
    })
  const closed = new Promise(resolve => guard.on('close', resolve))
  const [code, signal] = await once(guard, 'exit')
  await Promise.race([closed, sleep(LAST_OUTPUT_MS, undefined, { ref: false })])
  stop.removeEventListener('abort', closeInput)
  for (const stream of [guard.stdin, guard.stdout, guard.stderr]) stream.destroy()
  return code === 0 ? undefined : `ended with ${signal ?? `exit code ${code}`}`
}
