/** Why a job was parked. Its dead letter has this as JSON in the header {@link FAILURE_HEADER}. */
export interface LetterFailure {
  /** The job's topic. */
  readonly topic: string
  /** The name of the consumer group that has parked the job. */
  readonly group: string
  /** The job's partition in `topic`, not that of the letter. */
  readonly partition: number
  /** The job's offset in that partition. */
  readonly offset: number
  /** The id with which the job was appended, if any. */
  readonly id?: string
  /** Number of failed attempts. */
  readonly attempts: number
  /** Number of workers that were lost while they held the job. */
  readonly deaths: number
  /** The last failure's reason, of at most 200 characters. */
  readonly error: string
  /** When the job was parked, in milliseconds since 1970. Absent if a very old node has parked it. */
  readonly time?: number
}

export const FAILURE_HEADER = 'millrace-failure'
