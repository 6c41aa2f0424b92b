/** Large Kafka requests, made from the descriptions of the messages: a new list or text is covered automatically. */
import {
  APIS,
  type Api,
  type Field,
  type Fields,
  itemsMaxOf,
  REQUEST_LIMITS,
} from '../../../packages/kafka/src/index.ts'

export interface LargeRequest {
  readonly name: string
  readonly api: Api
  readonly version: number
  readonly isAboveLimit: boolean
  make(): object
}

/** Has to exist. */
export const TOPIC = 'large'
const LARGE_BYTES = 20_000_000

/** By the name of a field, what lets a handler go on to its lists. */
const USUAL: Readonly<Record<string, unknown>> = {
  acks: -1,
  assignments: [],
  protocolType: 'consumer',
  resourceType: 2,
  sessionTimeoutMs: 100,
  validateOnly: true,
}

/** The field that is made large, with the names that lead to it. */
interface Target {
  readonly path: readonly string[]
  readonly field: Field<unknown>
  /** The newest one that has it. */
  readonly version: number
}

function* targetsIn(fields: Fields, path: readonly string[], newest: number): Generator<Target> {
  for (const [name, field] of Object.entries(fields)) {
    const target = { path: [...path, name], field, version: Math.min(newest, field.until) }
    yield target
    yield* targetsIn((field.item ?? field).fields ?? {}, target.path, target.version)
  }
}

/** @param number of the item in the long list, so that names and partitions differ; undefined elsewhere */
function usualValue(name: string, field: Field<unknown>, number?: number): unknown {
  if (name in USUAL) return USUAL[name]
  if (field.type === 'list') return [usualValue(name, field.item!)]
  if (field.type === 'group') return usualGroup(field.fields!, number)
  if (field.type === 'text') return number === undefined ? (field.initial === null ? null : TOPIC) : `name-${number}`
  return field.type === 'int32' ? (number ?? field.initial) : field.initial
}

function usualGroup(fields: Fields, number?: number): object {
  const plain = Object.entries(fields).filter(([, { tag }]) => tag === undefined)
  return Object.fromEntries(plain.map(([name, field]) => [name, usualValue(name, field, number)]))
}

function groupWith(fields: Fields, [name = '', ...rest]: readonly string[], value: unknown): object {
  const field = fields[name]!
  const inner = rest.length === 0 ? value : groupWith((field.item ?? field).fields!, rest, value)
  return { ...usualGroup(fields), [name]: rest.length > 0 && field.type === 'list' ? [inner] : inner }
}

type Size = readonly [description: string, isAboveLimit: boolean, make: () => unknown]

function* sizesOf({ path, field }: Target): Generator<Size> {
  const { textBytesMax } = REQUEST_LIMITS
  const text = (length: number): string => '\x01'.repeat(length)
  if (field.type === 'bytes') yield [`${LARGE_BYTES} bytes`, false, () => new Uint8Array(LARGE_BYTES)]
  if (field.type === 'text') yield [`${textBytesMax} bytes`, false, () => text(textBytesMax)]
  if (field.type !== 'list') return
  const max = itemsMaxOf(path.at(-1)!)
  yield [`${max} items`, false, () => Array.from({ length: max }, (_, i) => usualValue('', field.item!, i))]
  yield [`${max + 1} items`, true, () => new Array(max + 1).fill(field.item!.initial)]
  if (field.item!.type === 'text') yield ['100 long texts', false, () => new Array(100).fill(text(textBytesMax))]
}

export function* largeRequests(): Generator<LargeRequest> {
  const apis: readonly Api[] = Object.values(APIS)
  for (const api of apis)
    for (const target of targetsIn(api.request, [], api.versions[1])) {
      const { path, field, version } = target
      const sizes = [...sizesOf(target)]
      // Only there a length can say more.
      if (field.type === 'text' && version >= api.flexibleSince) sizes.push(['1 MB', true, () => 'x'.repeat(1_000_000)])
      for (const [description, isAboveLimit, make] of sizes) {
        const name = `${api.name} v${version}, ${description} in ${path.join('.')}`
        yield { name, api, version, isAboveLimit, make: () => groupWith(api.request, path, make()) }
      }
    }
}
