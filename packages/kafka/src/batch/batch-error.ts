/** Why a batch of records is refused. The request around it is in order. */
export type BatchFault =
  /** Damaged, or not as the protocol has it. */
  | 'corrupt'
  /** A format of before Kafka 0.11. */
  | 'old-format'
  /** Of a transaction, or about one. */
  | 'transactional'
  /** Another one follows it in the records of a partition. */
  | 'several'
  /** Unpacked it has more bytes than allowed. */
  | 'too-large'
  | 'unknown-compression'

export class BatchError extends Error {
  readonly fault: BatchFault

  constructor(fault: BatchFault, message: string) {
    super(message)
    this.name = 'BatchError'
    this.fault = fault
  }
}

export function corrupt(message: string): BatchError {
  return new BatchError('corrupt', message)
}

export function tooLarge(bytesMax: number): BatchError {
  return new BatchError('too-large', `the batch has more than ${bytesMax} bytes unpacked`)
}
