/**
 * Runs a {@link LocalFoldEngine} in a worker thread. The thread ends after one compaction pass, which returns its
 * memory to the system.
 */

import { constants, getPriority, setPriority } from 'node:os'
import { parentPort, Worker, workerData } from 'node:worker_threads'
import type { BuiltFile } from '../files/file-builder.ts'
import { type FoldEngine, type FoldPlan, LocalFoldEngine } from './fold-engine.ts'

type Request =
  | { readonly method: 'scan' | 'rewrite'; readonly frames: Uint8Array }
  | { readonly method: 'begin' | 'finish'; readonly offset: number }

export class ThreadFoldEngine implements FoldEngine {
  readonly isLocal = false
  readonly #worker: Worker
  #call: PromiseWithResolvers<unknown> | undefined
  #failure: unknown

  /** @param module the worker thread's entry point, which must call {@link serveFold} */
  constructor(module: URL, plan: FoldPlan) {
    this.#worker = new Worker(module, { workerData: plan, name: 'fold' })
    this.#worker.on('message', result => this.#call?.resolve(result))
    this.#worker.on('error', error => this.#fail(error))
    this.#worker.on('exit', code => this.#fail(new Error(`the thread of a fold has exited with code ${code}`)))
  }

  scan(frames: Uint8Array): Promise<boolean> {
    return this.#request({ method: 'scan', frames }, [frames])
  }

  begin(offset: number): Promise<void> {
    return this.#request({ method: 'begin', offset }, [])
  }

  rewrite(frames: Uint8Array): Promise<readonly BuiltFile[]> {
    return this.#request({ method: 'rewrite', frames }, [frames])
  }

  finish(end: number): Promise<readonly BuiltFile[]> {
    return this.#request({ method: 'finish', offset: end }, [])
  }

  async close(): Promise<void> {
    await this.#worker.terminate()
  }

  async #request<T>(request: Request, moved: readonly Uint8Array[]): Promise<T> {
    if (this.#failure !== undefined) throw this.#failure
    this.#call = Promise.withResolvers()
    this.#worker.postMessage(request, transferable(moved))
    return (await this.#call.promise) as T
  }

  #fail(error: unknown): void {
    this.#failure ??= error
    this.#call?.reject(this.#failure)
  }
}

/** The main function of the thread. An error ends the thread, and reaches the caller that way. */
export function serveFold(): void {
  // Only Linux has a priority for each thread. Elsewhere the call would slow down the whole node.
  if (process.platform === 'linux') lowerPriority()
  const engine = new LocalFoldEngine(workerData as FoldPlan)
  const answer = async (request: Request): Promise<void> => {
    const result = await ('offset' in request
      ? engine[request.method](request.offset)
      : engine[request.method](request.frames))
    parentPort!.postMessage(result, typeof result !== 'object' ? [] : transferable(result.map(({ bytes }) => bytes)))
  }
  parentPort!.on('message', (request: Request) => void answer(request))
}

function lowerPriority(): void {
  const { PRIORITY_BELOW_NORMAL, PRIORITY_LOW } = constants.priority
  try {
    setPriority(Math.min(getPriority() + PRIORITY_BELOW_NORMAL, PRIORITY_LOW))
  } catch (error) {
    // A sandbox may forbid the call, and the fold then runs at the node's priority.
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SYSTEM_ERROR') throw error
  }
}

/** The buffers that can be transferred to another thread. Small ones share Node's pool, and are copied instead. */
function transferable(views: readonly Uint8Array[]): ArrayBuffer[] {
  return views.filter(view => view.length === view.buffer.byteLength).map(({ buffer }) => buffer as ArrayBuffer)
}
