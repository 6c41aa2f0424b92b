/** Draws the records of a call, with the fields that its way can send. Names are few, so that calls meet. */
import type { RandomStream } from '../../../../packages/testkit/src/world/index.ts'
import { type DrawnRecord, type Header, NAME_HEADER, type Way } from '../base/calls.ts'
import { logUniform, several } from './draws.ts'

/** Most seeds use the first three. With more, some keys stay quiet for long. */
export const KEYS: readonly string[] = several(40, at => `c-${1 + (at % 2)}/${at}`)
export const PREFIXES = ['c-1/', 'c-2/', 'c-'] as const
const FLOWS = ['flow-1', 'flow-2']

/** What a seed may add to its appends. */
export const TRAITS = ['ids', 'conditions', 'headers', 'flows', 'tombstones', 'large', 'strays'] as const

export type Trait = (typeof TRAITS)[number]

export interface RecordDraw {
  readonly random: RandomStream
  readonly way: Way
  readonly traits: ReadonlySet<Trait>
  readonly ids: readonly string[]
  readonly keys: readonly string[]
}

export function has({ random, traits }: RecordDraw, trait: Trait, chance: number): boolean {
  return traits.has(trait) && random.chance(chance)
}

export function drawKey({ random, keys }: RecordDraw): string | null {
  return random.chance(0.15) ? null : random.pick(keys)
}

export function drawCount({ random }: RecordDraw): number {
  return random.chance(0.4) ? 1 : logUniform(random, 1, 20)
}

/** The record has no id, and no name yet. */
export function drawRecord(draw: RecordDraw, key: string | null): DrawnRecord {
  const { random, way } = draw
  const bytes = has(draw, 'large', 0.1) ? logUniform(random, 1_000, 70_000) : random.between(10, 100)
  if (way === 'http') return { name: '', key, bytes, headers: [] }
  const drawHeader = (): Header => [random.pick(['trace', 'from']), random.pick(['', 'x', 'grüße'])]
  return {
    name: '',
    key,
    bytes: key !== null && has(draw, 'tombstones', 0.15) ? null : bytes,
    headers: several(has(draw, 'headers', 0.5) ? random.between(1, 3) : 0, drawHeader),
    flow: way === 'sdk' && has(draw, 'flows', 0.3) ? random.pick(FLOWS) : undefined,
  }
}

export function named<T extends DrawnRecord>(record: T, call: number, at: number): T {
  const name = `${call}.${at}`
  const headers = record.headers.filter(([header]) => header !== NAME_HEADER)
  return { ...record, name, headers: record.bytes === null ? [[NAME_HEADER, name], ...headers] : headers }
}
