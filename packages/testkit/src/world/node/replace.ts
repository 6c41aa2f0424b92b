import { currentProcess, type WorldProcess } from '../world-process.ts'

/** Replaces `owner[name]` for simulated processes. All other callers get the real function. */
export function replace<This, Args extends unknown[]>(
  owner: object,
  name: string,
  simulated: (this: This, process: WorldProcess, ...args: Args) => unknown,
): void {
  const real: (this: This, ...args: Args) => unknown = Reflect.get(owner, name)
  function replaced(this: This, ...args: Args): unknown {
    const process = currentProcess()
    return process === undefined ? real.apply(this, args) : simulated.call(this, process, ...args)
  }
  Object.defineProperty(owner, name, { value: Object.assign(replaced, real), writable: true, configurable: true })
}
