/** All simulated processes share the loaded modules. These hooks separate what a module holds for its whole process. */
import { existsSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { currentWorld } from '../simulated-world.ts'
import { currentProcess, type WorldProcess } from '../world-process.ts'

const PACKAGES = new URL('../../../../', import.meta.url)
const LMDB = new URL('lmdb.ts', import.meta.url).href

/** Modules of the product whose variables affect timing. Each process evaluates them for itself. */
const WITH_STATE = [
  'broker/src/base/support/yield-if-due.ts',
  'broker/src/core/read/key-watch.ts',
  'broker/src/features/groups/consume/handed-out.ts',
  'client/src/base/running-clock.ts',
  'client/src/features/groups/member/process-trials.ts',
  'kafka/src/batch/pack.ts',
  'log-store/src/disk/node-disk.ts',
].map(path => new URL(path, PACKAGES))
for (const url of WITH_STATE) if (!existsSync(url)) throw new Error(`${url} has moved: correct ${import.meta.filename}`)

type Exports = Record<string, object>

/** @returns exports that lead to those of the current process */
export function perProcess(evaluate: () => Exports): Exports {
  const real = evaluate()
  const instances = new WeakMap<WorldProcess, Exports>()
  const own = (): Exports => {
    const process = currentProcess()
    if (process === undefined) return real
    if (!instances.has(process)) instances.set(process, evaluate())
    return instances.get(process)!
  }
  const forward = (name: string): object =>
    new Proxy(real[name]!, {
      apply: (_, self, args) => Reflect.apply(own()[name] as () => unknown, self, args),
      construct: (_, args) => Reflect.construct(own()[name] as () => unknown, args),
      get: (_, property) => Reflect.get(own()[name]!, property),
    })
  return Object.fromEntries(Object.keys(real).map(name => [name, forward(name)]))
}

/** Wraps the body of a module into a call of `perProcess`. Lines keep their numbers. */
function wrapped(source: string): string {
  const names = Array.from(
    source.matchAll(/^export (?:async )?(?:function\*?|class|const) (\w+)/gm),
    ([, name]) => name,
  )
  const bodyAt = source.indexOf('\n', source.search(/ from '[^']+'(?![\s\S]*^import )/m))
  const head = `; import { perProcess } from '${import.meta.url}'; export const { ${names} } = perProcess(() => {`
  return `${source.slice(0, bodyAt)}${head}${source.slice(bodyAt).replaceAll(/^export /gm, '')}\nreturn { ${names} } })`
}

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    // Only the first run of a process would load the module, so a replay of a later run would differ.
    if (loaded.format?.startsWith('module')) currentWorld()?.fail(`${url} must be loaded before the run`)
    return WITH_STATE.some(({ href }) => href === url) ? { ...loaded, source: wrapped(String(loaded.source)) } : loaded
  },
  resolve: (name, context, nextResolve) =>
    nextResolve(name === 'lmdb' && context.conditions.includes('import') ? LMDB : name, context),
})
