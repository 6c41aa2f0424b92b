/**
 * Size limits of the lists and strings in requests, assembled from the core and all features. Every list field must
 * have a limit.
 */

import type { DescField, DescMessage } from '@bufbuild/protobuf'
import { LIMITS, MillraceError } from '@millrace/record'
import { CORE_LIMITS, type RequestLimits } from '../core/calls/core-limits.ts'
import { FEATURES } from '../features/all-features.ts'

const LIMITS_OF_ALL: readonly RequestLimits[] = [CORE_LIMITS, ...FEATURES.map(({ requestLimits }) => requestLimits)]

export const LIST_LIMITS: RequestLimits['lists'] = Object.assign({}, ...LIMITS_OF_ALL.map(({ lists }) => lists))
export const LONG_TEXTS: RequestLimits['longTexts'] = Object.assign(
  {},
  ...LIMITS_OF_ALL.map(({ longTexts }) => longTexts),
)

/** The maximum number of fields and items in one message. The limits of nested lists alone would allow billions. */
const VALUES_MAX = 524_288
/**
 * Slack in a message's field count limit: for fields of later versions, and so that a list just over its own limit gets
 * a more precise error.
 */
const SPARE_VALUES = 4_096

/** Maximum length of any string field. `LONG_TEXTS` lists the fields with special handling. */
export const TEXT_CHARACTERS_MAX = 4_096

/** A field's key in the limit tables: `Message.field`. */
export function rowOf({ parent, localName }: DescField): string {
  return `${parent.name}.${localName}`
}

export function isList({ fieldKind }: DescField): boolean {
  return fieldKind === 'list' || fieldKind === 'map'
}

/** @throws Error if the list has no declared limit, since its method must not be served then */
export function itemsMaxOf(list: DescField): number {
  const limit = LIST_LIMITS[rowOf(list)]
  if (limit === undefined) throw new Error(`the list ${rowOf(list)} has no limit`)
  return typeof limit === 'number' ? limit : LIMITS[limit]
}

/** The repeated and map fields of a protobuf message type, including those of nested messages. */
export function listsIn(type: DescMessage): readonly DescField[] {
  const lists = type.fields.flatMap(field => [
    ...(isList(field) ? [field] : []),
    ...(field.message === undefined ? [] : listsIn(field.message)),
  ])
  return [...new Set(lists)]
}

/** Maximum number of fields and items in a message of this type, which can be checked before decoding. */
export function valuesMaxOf(type: DescMessage): number {
  return Math.min(VALUES_MAX, valuesAtLimits(type) + SPARE_VALUES)
}

function valuesAtLimits(type: DescMessage): number {
  return type.fields.reduce((sum, field) => {
    const inner = field.fieldKind === 'map' ? 2 : 0
    const one = 1 + (field.message === undefined ? inner : valuesAtLimits(field.message))
    return sum + (isList(field) ? 1 + itemsMaxOf(field) * one : one)
  }, 0)
}

export function tooManyValues(type: DescMessage): MillraceError {
  const max = valuesMaxOf(type)
  const limits = listsIn(type).map(list => `; ${list.localName}: at most ${itemsMaxOf(list)}`)
  const message = `the request has more than ${max} fields and items${limits.join('')}`
  return new MillraceError('INVALID_ARGUMENT', message, { details: { limit: 'values', max } })
}

/** @param name the list's name in the error message; default: the field name */
export function tooManyItems(list: DescField, size: number, name: string = list.localName): MillraceError {
  const limit = LIST_LIMITS[rowOf(list)]
  const max = itemsMaxOf(list)
  const message = `${name}: ${size} is above the limit of ${max}`
  if (typeof limit === 'string')
    return new MillraceError('RECORD_TOO_LARGE', `${message} (${limit})`, { details: { limit, size, max } })
  return new MillraceError('INVALID_ARGUMENT', `${message} items in one call`, { details: { limit: name, size, max } })
}
