/** Parses the condition of `append --expect`, and defines the error for a failed condition. */
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

export interface RecordPosition {
  readonly partition: number
  readonly offset: number
}

/** The expected position of a key's newest record. The partition defaults to the one that the key hashes to. */
export interface Expected {
  readonly partition?: number
  readonly offset: number | 'none'
}

/** Parses `none`, an offset such as 41, or a partition and offset such as 2:41. */
export function parseExpected(text: string): Expected {
  if (text === 'none') return { offset: text }
  const [, partition, offset] = /^(?:(\d{1,4}):)?(\d+)$/.exec(text) ?? []
  if (Number.isSafeInteger(Number(offset)))
    return { offset: Number(offset), ...(partition !== undefined && { partition: Number(partition) }) }
  const forms = 'an offset such as 41, a partition and an offset such as 2:41, or none'
  throw new CliError(`--expect: "${text}" is not ${forms}`, EXIT.usage)
}

/** Formats a record position in the syntax of `--expect`. */
export function positionText(place: RecordPosition | undefined): string {
  return place === undefined ? 'none' : `${place.partition}:${place.offset}`
}

/** A conditional append stored nothing, because the key has a conflicting record. */
export class ConditionFailed extends CliError {
  readonly obstacle: RecordPosition

  constructor(
    key: string,
    obstacle: RecordPosition,
    { advice = '', ...options }: ErrorOptions & { advice?: string } = {},
  ) {
    const where = `offset ${obstacle.offset} of partition ${obstacle.partition} (${positionText(obstacle)})`
    const message = `the key ${JSON.stringify(key)} has a record at ${where}, so the condition fails${advice}`
    super(message, EXIT.conditionFailed, options)
    this.obstacle = obstacle
  }
}
