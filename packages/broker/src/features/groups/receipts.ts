/** A receipt identifies a leased record. It is opaque text to the caller, and any node accepts it. */
import { MillraceError } from '@millrace/record'

export interface Receipt {
  readonly partition: number
  readonly fence: number
  readonly offset: number
}

export function formatReceipt({ partition, fence, offset }: Receipt): string {
  return [partition, fence, offset].map(value => value.toString(36)).join('-')
}

const RECEIPT = /^([0-9a-z]{1,11})-([0-9a-z]{1,11})-([0-9a-z]{1,11})$/

/** @throws MillraceError INVALID_ARGUMENT */
export function parseReceipt(text: string): Receipt {
  const parts =
    RECEIPT.exec(text)
      ?.slice(1)
      .map(part => Number.parseInt(part, 36)) ?? []
  const [partition, fence, offset] = parts
  if (partition !== undefined && fence !== undefined && offset !== undefined && parts.every(Number.isSafeInteger))
    return { partition, fence, offset }
  const shown = JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}…` : text)
  throw new MillraceError('INVALID_ARGUMENT', `receipt: ${shown} is not valid; use the text that came with the record`)
}
