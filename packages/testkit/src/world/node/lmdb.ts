/** Takes the place of the package `lmdb`. The real one is synchronous and runs as it is, but must close when its process ends. */
import { createRequire } from 'node:module'
import { currentProcess } from '../world-process.ts'

interface Lmdb {
  open(options: object): { readonly status: string; close(): Promise<void> }
}

const lmdb: Lmdb = createRequire(import.meta.resolve('@millrace/topics'))('lmdb')

export function open(options: object): object {
  const values = lmdb.open(options)
  currentProcess()?.resources.add(() => values.status === 'open' && void values.close())
  return values
}
