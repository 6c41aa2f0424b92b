/** Random numbers of simulated processes. Keys stay random: no decision of the product depends on their bytes. */
import crypto from 'node:crypto'
import { worldOf } from '../simulated-world.ts'
import type { WorldProcess } from '../world-process.ts'
import { replace } from './replace.ts'

function fill<T extends ArrayBufferView>({ random }: WorldProcess, view: T): T {
  const key = Uint32Array.of(random.next(), random.next())
  const bytes = crypto.createHash('shake128', { outputLength: view.byteLength }).update(key).digest()
  new Uint8Array(view.buffer, view.byteOffset, view.byteLength).set(bytes)
  return view
}

function uuid(process: WorldProcess): string {
  const digits = fill(process, Buffer.alloc(16)).toString('hex')
  return digits.replace(/^(.{8})(.{4}).(.{3}).(.{3})/, '$1-$2-4$3-8$4-')
}

replace(Math, 'random', ({ random }) => random.fraction())
replace(crypto, 'randomFillSync', fill)
replace(crypto, 'randomBytes', (process, size: number) => fill(process, Buffer.alloc(size)))
replace(crypto, 'randomInt', ({ random }, a: number, b?: number) =>
  b === undefined ? random.int(a) : random.between(a, b - 1),
)
replace(globalThis.crypto, 'getRandomValues', fill)
for (const owner of [crypto, globalThis.crypto]) replace(owner, 'randomUUID', uuid)

const { subtle } = globalThis.crypto
for (const name of ['generateKey', 'importKey', 'exportKey', 'sign', 'verify', 'digest'] as const) {
  const real = subtle[name].bind(subtle) as (...args: unknown[]) => Promise<unknown>
  replace(subtle, name, (process, ...args: unknown[]) => worldOf(process).hold(name, () => real(...args)))
}
