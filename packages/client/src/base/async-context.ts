/**
 * Carries Node's async context, which has the stores of every `AsyncLocalStorage`, to a callback that the SDK calls later.
 * The event that frees a slot often comes from another record's handler, whose context the next one must never inherit.
 */

/** The subset of Node's `AsyncResource` that runs a function in a captured async context. */
export interface Scope {
  runInAsyncScope<S, P extends unknown[], R>(call: (this: S, ...args: P) => R, self: S, ...args: P): R
}

/** The subset of Node's `AsyncLocalStorage` that the SDK uses. */
interface Storage<T> {
  getStore(): T | undefined
  enterWith(store: T): void
}

interface AsyncHooks {
  readonly AsyncLocalStorage: new <T>() => Storage<T>
  readonly AsyncResource: new (type: string) => Scope
}

const { process } = globalThis as { process?: { getBuiltinModule?: (id: string) => unknown } }
/** Node's `async_hooks` module. Undefined in browsers. */
export const asyncHooks = process?.getBuiltinModule?.('node:async_hooks') as AsyncHooks | undefined

const NO_SCOPE: Scope = { runInAsyncScope: (call, self, ...args) => call.apply(self, args) }

/** Captures the current async context. */
export function captureScope(): Scope {
  return asyncHooks === undefined ? NO_SCOPE : new asyncHooks.AsyncResource('Millrace')
}

/** Copies a scope for one callback. In Node 22, the callback's `enterWith` would otherwise change the original. */
export function copyOf(scope: Scope): Scope {
  return scope.runInAsyncScope(captureScope, undefined)
}
