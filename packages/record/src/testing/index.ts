/** For the tests of all packages that hold memory for others. */
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** Frees everything that nothing refers to. The target of a WeakRef lives until the end of the job that made or read it. */
export async function collectGarbage(): Promise<void> {
  setFlagsFromString('--expose-gc')
  // Otherwise V8 may drop the code of idle functions between two measurements of the heap.
  setFlagsFromString('--no-flush-bytecode')
  const collect = runInNewContext('gc') as () => void
  await sleep(0)
  collect()
  // A background thread frees the buffers that a collection has found. The next collection waits for that thread.
  collect()
}

/** Scavenges V8's young generation until all that is alive in it has been promoted, and its dead buffers are freed. */
export function collectYoungGarbage(): void {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc') as (options: { type: 'minor' }) => void
  for (let i = 0; i < 3; i++) collect({ type: 'minor' })
}
