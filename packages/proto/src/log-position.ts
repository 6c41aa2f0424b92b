/** Converts log positions to and from the fields that `BackupPosition` and `PeerLogPosition` share. */

interface PositionFields<Integer> {
  readonly index: Integer
  readonly term: Integer
  readonly chain: number
  readonly timestamp: Integer
  readonly nextOffset: Integer
}

export function encodeLogPosition(position: PositionFields<number>): PositionFields<bigint> {
  return mapIntegers(position, BigInt)
}

/** @throws RangeError if a field of the log position is not a safe integer */
export function decodeLogPosition(message: PositionFields<bigint>): PositionFields<number> {
  const position = mapIntegers(message, Number)
  if (Object.values(position).every(Number.isSafeInteger)) return position
  throw new RangeError(`the log position at index ${message.index} has a field that is not a safe integer`)
}

function mapIntegers<From, To>(position: PositionFields<From>, convert: (value: From) => To): PositionFields<To> {
  return {
    index: convert(position.index),
    term: convert(position.term),
    chain: position.chain,
    timestamp: convert(position.timestamp),
    nextOffset: convert(position.nextOffset),
  }
}
