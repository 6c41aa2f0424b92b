/**
 * An inter-process lock on a login. A provider may accept each refresh token only once, and end the session on reuse.
 *
 * A process writes a uniquely named claim file, then checks for other claims. Of two concurrent processes, at least one
 * sees the other and withdraws. Names are never reused, so removing a stale claim cannot remove a newer one.
 */
import { createHash, randomUUID } from 'node:crypto'
import { readdir, rm, stat, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { sleep, wallMs } from '@millrace/record/real-timers'
import { errorCodeOf } from '../terminal/cli-error.ts'

/** Age at which a lock claim is stale: three times the timeout of the holder's one request to the provider. */
const CLAIM_AGE_MAX_MS = 30_000
/** Identifies this host in lock claims. Hosts may share a home folder, and process ids are local to each. */
const MACHINE = createHash('sha256').update(hostname()).digest('hex').slice(0, 8)

/** Waits for the lock of a file. @throws the reason of `signal` */
export async function lockLogin(file: string, signal?: AbortSignal): Promise<AsyncDisposable> {
  const [folder, prefix] = [dirname(file), `${basename(file)}.lock-`]
  for (;;) {
    signal?.throwIfAborted()
    const own = `${prefix}${MACHINE}-${process.pid}-${randomUUID()}`
    const withdraw = (): Promise<void> => rm(join(folder, own), { force: true })
    await writeFile(join(folder, own), '', { flag: 'wx', mode: 0o600 })
    const others = (await readdir(folder)).filter(name => name.startsWith(prefix) && name !== own)
    if (others.length === 0) return { [Symbol.asyncDispose]: withdraw }
    await withdraw()
    for (const name of others) {
      const path = join(folder, name)
      if (await isAbandoned(path, name.slice(prefix.length))) await rm(path, { force: true })
    }
    await sleep(10 + Math.random() * 90, signal)
  }
}

async function isAbandoned(path: string, owner: string): Promise<boolean> {
  const [machine, pid] = owner.split('-')
  try {
    if (machine === MACHINE) process.kill(Number(pid), 0)
    return Math.abs(wallMs() - (await stat(path)).mtimeMs) > CLAIM_AGE_MAX_MS
  } catch (error) {
    // The lock's owner has exited, its process id now belongs to another user, or its claim file was removed.
    if (['ESRCH', 'EPERM', 'ENOENT'].includes(errorCodeOf(error) ?? '')) return true
    throw error
  }
}
