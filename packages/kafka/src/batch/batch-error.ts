/** Why a Kafka record batch is rejected. The enclosing request is still valid. */
export type BatchFault =
  /** The batch is damaged or malformed. */
  | 'corrupt'
  /** The batch uses a message format older than Kafka 0.11. */
  | 'old-format'
  /** The batch is transactional, or is a control batch. */
  | 'transactional'
  /** The request has more than one batch for a partition. */
  | 'several'
  /** The decompressed batch exceeds a size limit. */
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
