/**
 * Builders for Kafka message schemas: ordered fields, each with a version range. Types and codecs are derived from the
 * schemas.
 */
import { KafkaError } from './error-codes.ts'

export type Scalar = 'bool' | 'int8' | 'int16' | 'int32' | 'int64' | 'uuid' | 'text' | 'bytes'

/** The Kafka protocol versions that have a field. Default: all. */
export interface Presence {
  readonly since?: number
  /** The last protocol version that has the field. */
  readonly until?: number
  /** The tag number, if this is one of Kafka's optional tagged fields. */
  readonly tag?: number
}

interface Initial<T> extends Presence {
  /** The field's default, used if the protocol version lacks it or the writer omits it. */
  readonly initial?: T
}

/** A field of a Kafka message. `T` is its decoded type, and `D` the type accepted for writing. */
export interface Field<T, D = T> {
  readonly type: Scalar | 'list' | 'group'
  readonly since: number
  readonly until: number
  readonly tag: number | undefined
  /** The first version in which the field is nullable; Infinity if it never is. */
  readonly nullSince: number
  readonly initial: T
  /** The item schema of an array field. */
  readonly item?: Field<unknown>
  /** The nested fields of a struct field. */
  readonly fields?: Fields
  /** A phantom property that only carries `D`, the type accepted when the field is written. */
  readonly draft?: D
}

/** A message field without a default, such as an error code, which writers must set explicitly. */
export interface RequiredField<T, D = T> extends Field<T, D> {
  readonly isRequired: true
}

export type Fields = Readonly<Record<string, Field<unknown>>>

export type MessageOf<F extends Fields> = { readonly [K in keyof F]: F[K] extends Field<infer T, infer _> ? T : never }
/** A message to be written. Omitted fields get their defaults. */
export type DraftOf<F extends Fields> =
  // Avoid an intersection with an empty object type, to which even a promise is assignable.
  [RequiredOf<F>] extends [never] ? OptionalDraft<F> : OptionalDraft<F> & RequiredDraft<F>
type OptionalDraft<F extends Fields> = { readonly [K in Exclude<keyof F, RequiredOf<F>>]?: DraftOfField<F[K]> }
type RequiredDraft<F extends Fields> = { readonly [K in RequiredOf<F>]: DraftOfField<F[K]> }
type RequiredOf<F extends Fields> = { [K in keyof F]: F[K] extends RequiredField<unknown> ? K : never }[keyof F]
type DraftOfField<F> = F extends Field<infer _, infer D> ? D : never

export const ZERO_UUID = '0'.repeat(32)
const NO_BYTES = new Uint8Array(0)

function field<T, D = T>(type: Field<T>['type'], initial: T, presence: Presence, more: Partial<Field<T>> = {}) {
  const { since = 0, until = Number.POSITIVE_INFINITY, tag } = presence
  const made: Field<T, D> = { type, since, until, tag, nullSince: Number.POSITIVE_INFINITY, initial, ...more } as never
  return made
}

function number(type: Scalar) {
  return ({ initial = 0, ...presence }: Initial<number> = {}): Field<number> => field(type, initial, presence)
}

export const int8 = number('int8')
export const int16 = number('int16')
export const int32 = number('int32')
/** A 64-bit integer as a JavaScript number, which loses precision above 2^53. */
export const int64 = number('int64')

/** An error code field. It decodes as a plain number, since the code may be unknown to Millrace. */
export function errorCode(presence: Presence = {}): RequiredField<number, KafkaError> {
  return { ...field<number, KafkaError>('int16', KafkaError.NONE, presence), isRequired: true }
}

export function bool({ initial = false, ...presence }: Initial<boolean> = {}): Field<boolean> {
  return field('bool', initial, presence)
}

/** A UUID field, represented as 32 hexadecimal digits. */
export function uuid(presence: Presence = {}): Field<string> {
  return field('uuid', ZERO_UUID, presence)
}

export function text({ initial = '', ...presence }: Initial<string> = {}): Field<string> {
  return field('text', initial, presence)
}

/** @param nullSince first version in which the field is nullable; by default, the first that has the field */
export function textOrNull({ nullSince, ...presence }: Presence & { nullSince?: number } = {}): Field<string | null> {
  return field<string | null>('text', null, presence, { nullSince: nullSince ?? presence.since ?? 0 })
}

export function bytes(presence: Presence = {}): Field<Uint8Array> {
  return field('bytes', NO_BYTES, presence)
}

export function bytesOrNull(presence: Presence = {}): Field<Uint8Array | null> {
  return field<Uint8Array | null>('bytes', null, presence, { nullSince: presence.since ?? 0 })
}

/** A nested struct field. */
export function group<F extends Fields>(fields: F, presence: Presence = {}): Field<MessageOf<F>, DraftOf<F>> {
  return field('group', initialOf(fields), presence, { fields })
}

export function list<T, D>(item: Field<T, D>, presence: Presence = {}): Field<readonly T[], readonly D[]> {
  return field('list', [] as readonly T[], presence, { item: item as Field<unknown> })
}

/** @param nullSince first version in which the field is nullable; by default, the first that has the field */
export function listOrNull<T, D>(
  item: Field<T, D>,
  { nullSince, ...presence }: Presence & { nullSince?: number } = {},
): Field<readonly T[] | null, readonly D[] | null> {
  const more = { item: item as Field<unknown>, nullSince: nullSince ?? presence.since ?? 0 }
  return field<readonly T[] | null>('list', null, presence, more) as never
}

export function initialOf<F extends Fields>(fields: F): MessageOf<F> {
  return Object.fromEntries(Object.entries(fields).map(([name, { initial }]) => [name, initial])) as MessageOf<F>
}

/** The request and response schemas of one Kafka API. */
export interface Api<Q extends Fields = Fields, A extends Fields = Fields> {
  readonly key: number
  /** The API's name in Kafka's protocol specification. */
  readonly name: string
  readonly versions: readonly [lowest: number, highest: number]
  /** The first version with compact lengths and tagged fields. */
  readonly flexibleSince: number
  readonly request: Q
  readonly answer: A
}

export function api<Q extends Fields, A extends Fields>(description: Api<Q, A>): Api<Q, A> {
  return description
}
