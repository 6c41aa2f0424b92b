/**
 * A lifeline is an unused pipe that makes a child exit with its parent: the kernel closes it however the parent ends,
 * even by SIGKILL. The child watches it from a worker thread, which a busy event loop cannot block, and sends itself
 * SIGTERM, then SIGKILL.
 *
 * Process ids would not work: they are reused, and systems reparent orphans differently.
 */
import { Worker } from 'node:worker_threads'
import { moduleUrl } from './entry-point.ts'

/** File descriptor of the pipe through which a child process detects its parent's death. */
export const LIFELINE_FD = 3

/** Time from the parent's end to SIGKILL, for a child that does not stop on SIGTERM. */
export const LIFELINE_GRACE_MS = 3000

export interface LifelineOptions {
  readonly fd: number
  readonly graceMs: number
}

/**
 * Stops this process when the other end of `fd` closes. Does not keep the process alive.
 *
 * @throws an uncaught exception if `fd` is not a pipe or socket, since the child must not run unsupervised
 */
export function watchLifeline(fd: number, graceMs: number = LIFELINE_GRACE_MS): void {
  const workerData: LifelineOptions = { fd, graceMs }
  const worker = new Worker(moduleUrl('process/lifeline-thread'), { workerData, name: 'lifeline' })
  worker.on('error', error => {
    throw error
  })
  worker.unref()
}
