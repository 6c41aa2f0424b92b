/** Splits bytes that are known to be intact into their frames. */

import { decodeFrame, type Frame } from '@millrace/record'
import { InvariantError } from '../../../base/invariant-error.ts'
import { KeptDamage, type KeptFile, verified } from './manifest.ts'

/** @param Fault the error for an invalid frame */
export function* framesIn(bytes: Uint8Array, Fault: new (message: string) => Error = InvariantError): Generator<Frame> {
  for (let at = 0; at < bytes.length; ) {
    const frame = decodeFrame(bytes, at)
    if (typeof frame === 'string') throw new Fault(`verified bytes hold an invalid frame: ${frame}`)
    at += frame.bytes.length
    yield frame
  }
}

/** Reads a whole kept file into memory. @throws KeptDamage */
export async function verifiedFrames(file: KeptFile, chunks: AsyncIterable<Uint8Array>): Promise<readonly Frame[]> {
  const content: Uint8Array[] = []
  for await (const chunk of verified(file, chunks)) content.push(chunk)
  return [...framesIn(Buffer.concat(content, file.tablePosition), KeptDamage)]
}
