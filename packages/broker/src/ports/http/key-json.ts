/** A key in queries and in JSON: text, or base64 with `keyEncoding`. */
import { MillraceError } from '@millrace/record'
import * as v from 'valibot'
import { decodeText } from '../../base/text/record-line.ts'
import { fromBase64 } from './records/json-records.ts'

type OptionalText = v.GenericSchema<string | undefined>

export const KEY_MEMBERS: { readonly key: OptionalText; readonly keyEncoding: OptionalText } = {
  key: v.optional(v.string('must be text')),
  keyEncoding: v.optional(v.literal('base64', 'must be "base64"')),
}

interface Encoded {
  readonly keyEncoding?: string | undefined
}

/** @throws MillraceError INVALID_ARGUMENT */
export function parameterBytes({ keyEncoding }: Encoded, name: string, text: string): Uint8Array {
  if (keyEncoding === undefined) return Buffer.from(text)
  // The decoding of a query turns a `+` into a space.
  if (keyEncoding === 'base64') return fromBase64(text.replaceAll(' ', '+'), `parameter ${name}`)
  throw new MillraceError('INVALID_ARGUMENT', `parameter keyEncoding: ${JSON.stringify(keyEncoding)} is not base64`)
}

/** The key of a body with {@link KEY_MEMBERS}, as the field of a request. @throws MillraceError INVALID_ARGUMENT */
export function keyField({ key, keyEncoding }: Encoded & { readonly key?: string | undefined }): { key?: Uint8Array } {
  if (key !== undefined) return { key: keyEncoding === undefined ? Buffer.from(key) : fromBase64(key, 'key') }
  if (keyEncoding === undefined) return {}
  throw new MillraceError('INVALID_ARGUMENT', 'keyEncoding: needs a key')
}

export function keyJson(key: Uint8Array | undefined): object {
  if (key === undefined) return {}
  const text = decodeText(key)
  return text === undefined ? { key: Buffer.from(key).toString('base64'), keyEncoding: 'base64' } : { key: text }
}
