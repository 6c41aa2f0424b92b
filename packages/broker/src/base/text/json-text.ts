/** Checks that bytes are JSON. */
import { describeOtherText, likelyEncoding } from './likely-encoding.ts'
import { TextError } from './text-error.ts'

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/**
 * Parses UTF-8 bytes as JSON.
 * @throws TextError with the reason, and with the likely encoding if the bytes are not UTF-8
 */
export function parseJson(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decodeUtf8(bytes))
  } catch (cause) {
    if (cause instanceof TextError) throw cause
    throw new TextError(`is not JSON: ${cause instanceof Error ? cause.message : String(cause)}`, { cause })
  }
}

function decodeUtf8(bytes: Uint8Array): string {
  try {
    return strictUtf8.decode(bytes)
  } catch (cause) {
    const likely = likelyEncoding(bytes)
    throw new TextError(describeOtherText(likely), { cause, encoding: likely?.name })
  }
}
