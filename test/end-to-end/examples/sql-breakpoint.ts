/**
 * Loaded in front of a program with `--import`: the process sends itself a signal at the first SQL statement that begins with
 * some text, in Postgres or SQLite. The variable `BREAKPOINT` has a {@link Breakpoint} as JSON.
 */
import { writeSync } from 'node:fs'
import { DatabaseSync, StatementSync } from 'node:sqlite'
import pg from 'pg'

export interface Breakpoint {
  readonly signal: 'SIGKILL' | 'SIGSTOP'
  readonly when: 'before' | 'after'
  readonly statement: string
}

const { signal, when, statement } = JSON.parse(process.env.BREAKPOINT ?? '') as Breakpoint
let isReached = false

function stop(): void {
  writeSync(1, 'at the breakpoint\n')
  process.kill(process.pid, signal)
}

function watch<T extends object>(prototype: T, method: keyof T, sqlOf: (self: T, first: unknown) => unknown): void {
  const original = prototype[method] as (this: T, ...args: unknown[]) => unknown
  function watched(this: T, ...args: unknown[]): unknown {
    if (isReached || !String(sqlOf(this, args[0])).startsWith(statement)) return original.apply(this, args)
    isReached = true
    if (when === 'before') stop()
    const result = original.apply(this, args)
    if (when === 'after' && result instanceof Promise) return result.finally(stop)
    if (when === 'after') stop()
    return result
  }
  Object.assign(prototype, { [method]: watched })
}

watch(pg.Pool.prototype, 'query', (_, sql) => sql)
watch(pg.Client.prototype, 'query', (_, sql) => sql)
watch(DatabaseSync.prototype, 'exec', (_, sql) => sql)
watch(StatementSync.prototype, 'run', ({ sourceSQL }) => sourceSQL)
watch(StatementSync.prototype, 'all', ({ sourceSQL }) => sourceSQL)
