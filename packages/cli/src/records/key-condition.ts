/** The condition of `append --expect`: how it is written, and what the command says when it does not hold. */
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

/** Where a record is. */
export interface RecordPlace {
  readonly partition: number
  readonly offset: number
}

/** The newest record of a key as the caller knows it. Without a partition, it is in the key's own. */
export interface Expected {
  readonly partition?: number
  readonly offset: number | 'none'
}

/** `none`, an offset such as 41, or a partition and an offset such as 2:41. @throws CliError */
export function parseExpected(text: string): Expected {
  if (text === 'none') return { offset: text }
  const [, partition, offset] = /^(?:(\d{1,4}):)?(\d+)$/.exec(text) ?? []
  if (Number.isSafeInteger(Number(offset)))
    return { offset: Number(offset), ...(partition !== undefined && { partition: Number(partition) }) }
  const forms = 'an offset such as 41, a partition and an offset such as 2:41, or none'
  throw new CliError(`--expect: "${text}" is not ${forms}`, EXIT.usage)
}

/** As `--expect` takes it. */
export function placeText(place: RecordPlace | undefined): string {
  return place === undefined ? 'none' : `${place.partition}:${place.offset}`
}

/** A record of the key is in the way, so nothing was stored. */
export class ConditionFailed extends CliError {
  readonly obstacle: RecordPlace

  constructor(
    key: string,
    obstacle: RecordPlace,
    { advice = '', ...options }: ErrorOptions & { advice?: string } = {},
  ) {
    const where = `offset ${obstacle.offset} of partition ${obstacle.partition} (${placeText(obstacle)})`
    const message = `the key ${JSON.stringify(key)} has a record at ${where}, which is in the way${advice}`
    super(message, EXIT.conditionFailed, options)
    this.obstacle = obstacle
  }
}
