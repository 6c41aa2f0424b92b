/**
 * Replaces Node's functions for simulated processes, and fails a run that reaches a real one. Must be loaded before `node:http`
 * and the product, which keep the functions that they find. Outside of a simulated process, everything behaves as usual.
 */
import { createHook } from 'node:async_hooks'
import childProcess, { type SpawnOptions } from 'node:child_process'
import { syncBuiltinESMExports } from 'node:module'
import zlib from 'node:zlib'
import { currentWorld } from '../simulated-world.ts'
import { scripts, WorldChild } from '../world-child.ts'
import './clocks.ts'
import './files.ts'
import './modules.ts'
import './random.ts'
import { replace } from './replace.ts'

await import('./sockets.ts')
await import('./http.ts')

replace(childProcess, 'spawn', (parent, _: string, args: string[], { env = parent.env, stdio }: SpawnOptions) => {
  const at = args.findIndex(arg => scripts.has(arg))
  if (at === -1) throw new Error(`the simulation has no script for: ${args.join(' ')}`)
  const logFile = typeof stdio?.[2] === 'number' ? stdio[2] : undefined
  return new WorldChild(parent, scripts.get(args[at]!)!, args.slice(at + 1), env, logFile)
})

// A command must not listen for the signals of the real process. A simulated signal therefore ends it at once.
const { on } = process
replace(process, 'on', (_, event: string, listener: () => void) =>
  String(event).startsWith('SIG') ? process : Reflect.apply(on, process, [event, listener]),
)

for (const name of ['gzip', 'gunzip', 'zstdCompress', 'zstdDecompress'] as const)
  replace(zlib, name, (process, bytes: Uint8Array, options: object, done: (error: unknown, result?: Buffer) => void) =>
    process.after(process.random.exponential(1_000), name, () => {
      let result: Buffer
      try {
        result = zlib[`${name}Sync`](bytes, options)
      } catch (error) {
        return done(error)
      }
      done(null, result)
    }),
  )

syncBuiltinESMExports()

/** Node's asynchronous resources that depend on the kernel, the real clock or the thread pool. */
const REAL = /^(Timeout|Immediate|TCP|PIPE|UDP|FS|FILE|DIR|GET|QUERY|WORKER|MESSAGEPORT|PROCESS|SIGNAL)/

function refuse(what: string): void {
  const world = currentWorld()
  const stack = world && new Error(`the simulation does not cover ${what}`).stack!
  // Node renews its header `Date` by a real timer. No client of the table reads that header.
  if (stack?.includes('utcDate') === false) world?.fail(stack)
}

createHook({
  init(_, type, __, resource) {
    if (REAL.test(type)) refuse(type)
    // A job of `node:crypto` uses the thread pool only if it gets a callback.
    else if (type.endsWith('REQUEST')) queueMicrotask(() => 'ondone' in resource && refuse(type))
  },
  trackPromises: false,
}).enable()
// Synchronous calls create the same kind of resource as zlib's streams, which use the thread pool.
replace(Object.getPrototypeOf(Object.getPrototypeOf(zlib.Gzip.prototype)), '_transform', () =>
  refuse('a stream of zlib'),
)
