/** Ends the process if one input takes too long or allocates too much. V8's own limit covers only the heap. */
import { Worker } from 'node:worker_threads'

const ARRAY_BYTES_MAX = 4 * 1_048_576
const INPUT_BYTES_MAX = 64 * 1_048_576
/** An input counts as a hang after this much processor time. Ordinary ones take milliseconds. */
const INPUT_SECONDS_MAX = 10

/** The watchdog has a thread of its own, because a parser that hangs blocks the main thread. */
const WATCHDOG = `
  const { workerData: inputs } = require('node:worker_threads')
  let [seen, since] = [0, process.cpuUsage()]
  setInterval(() => {
    if (seen !== Atomics.load(inputs, 0)) [seen, since] = [Atomics.load(inputs, 0), process.cpuUsage()]
    const { user, system } = process.cpuUsage(since)
    if (user + system < ${INPUT_SECONDS_MAX}e6) return
    require('node:fs').writeSync(2, 'hang: one input has taken ${INPUT_SECONDS_MAX} s of processor time\\n')
    process.kill(process.pid, 'SIGKILL')
  }, 500)`

/** @returns the function to call before each input */
export function installGuards(): () => void {
  const inputs = new Int32Array(new SharedArrayBuffer(4))
  new Worker(WATCHDOG, { eval: true, workerData: inputs }).unref()
  let total = 0
  const count = (length: unknown, itemBytes = 1): void => {
    const bytes = typeof length === 'number' && length > 0 ? length * itemBytes : 0
    total += bytes
    if (bytes <= ARRAY_BYTES_MAX && total <= INPUT_BYTES_MAX) return
    // The guard exits instead of throwing, because a parser may catch the error.
    process.stderr.write(`${new Error(`allocation: ${bytes} bytes at once, ${total} for this input`).stack}\n`)
    process.exit(1)
  }
  for (const name of Object.getOwnPropertyNames(globalThis).filter(name => /^(\w+\dArray|ArrayBuffer)$/.test(name))) {
    const construct: ProxyHandler<Uint8ArrayConstructor>['construct'] = (type, args, subclass) => {
      count(args[0], type.BYTES_PER_ELEMENT)
      return Reflect.construct(type, args, subclass)
    }
    Reflect.set(globalThis, name, new Proxy(Reflect.get(globalThis, name), { construct }))
  }
  for (const name of ['alloc', 'allocUnsafe', 'allocUnsafeSlow', 'concat'] as const) {
    const apply: ProxyHandler<() => Buffer>['apply'] = (allocate, self, args) => {
      count(args[name === 'concat' ? 1 : 0])
      return Reflect.apply(allocate, self, args)
    }
    Reflect.set(Buffer, name, new Proxy(Buffer[name] as () => Buffer, { apply }))
  }
  return () => {
    total = 0
    Atomics.add(inputs, 0, 1)
  }
}
