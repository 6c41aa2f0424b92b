/** How a topic is consumed as a member of a group. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { CONSUMER_ORDERS, type GroupOptionsSchema, type StartPosition } from '@millrace/proto'
import {
  checkField,
  checkOptions,
  fieldsIn,
  GROUP_FIELDS,
  MillraceError,
  otherValues,
  validateGroupName,
} from '@millrace/record'
import { warnOnce } from '../../base/warning.ts'

/** Where a group begins that does not exist yet. */
export type GroupStart = 'earliest' | 'latest' | { readonly time: number | Date }

/** What counts only if this call creates the group; `client.groups.alter` changes the rest later. */
export interface GroupSettings {
  /** Failures after which a record is parked. Default 10. */
  readonly attemptsMax?: number | undefined
  /** Wait after the first failure, in ms; doubles with each one. Default 1,000. */
  readonly backoffMinMs?: number | undefined
  /** Default 300,000. */
  readonly backoffMaxMs?: number | undefined
  /** Workers that may be lost while they handle a record, until it is parked. Default 3. */
  readonly deathsMax?: number | undefined
  /** Records handed out in a second, of all partitions together. Default 0: any number. */
  readonly ratePerSecond?: number | undefined
  /** Records of one key that all workers together have at a time. Needs `order: 'none'`. Default 0: any number. */
  readonly keyConcurrency?: number | undefined
  /** Records of one key handed out in a second. Not with `order: 'partition'`. Default 0: any number. */
  readonly keyRatePerSecond?: number | undefined
}

export interface NewGroupOptions extends GroupSettings {
  /** Default `earliest`. */
  readonly start?: GroupStart | undefined
  /** What is handled one after the other: records of one `key` (default), all of a `partition`, or `none`. */
  readonly order?: 'key' | 'none' | 'partition' | undefined
}

/** @throws INVALID_NAME, INVALID_ARGUMENT naming the option */
export function groupOptions(options: NewGroupOptions): MessageInitShape<typeof GroupOptionsSchema> {
  const { start = 'earliest', order = 'key' } = options
  checkField('order', GROUP_FIELDS.order, order)
  return { order: CONSUMER_ORDERS[order], start: startPosition(start), settings: groupSettings(options) }
}

export function groupSettings(options: GroupSettings & { readonly paused?: boolean | undefined }): GroupSettings {
  const { order: _, ...fields } = GROUP_FIELDS
  const given = fieldsIn(fields, options)
  for (const [name, value] of Object.entries(given)) checkField(name, fields[name as keyof typeof fields], value)
  return given
}

/** A group keeps the settings with which it was created. A caller that names others would wonder why they have no effect. */
export function warnOfOtherSettings(
  found: Omit<NewGroupOptions, 'start'> & { readonly topic: string; readonly group: string },
  options: NewGroupOptions,
): void {
  const others = otherValues(GROUP_FIELDS, options, found)
  if (others === '') return
  const advice = 'Settings count when it is created: groups.alter changes all but the order'
  warnOnce(`consumer group ${found.group} of ${found.topic} has ${others}. ${advice}`)
}

const NAME_CHARACTERS_MAX = 256

/** @param by default, for members without a name */
export function memberName(name: unknown, by: string): string {
  if (name === undefined) return by.slice(0, NAME_CHARACTERS_MAX)
  if (typeof name === 'string' && name !== '' && name.length <= NAME_CHARACTERS_MAX) return name
  throw new MillraceError('INVALID_ARGUMENT', `name: must be text of 1 to ${NAME_CHARACTERS_MAX} characters`)
}

export function checkGroup(group: unknown): string {
  if (typeof group !== 'string') {
    throw new MillraceError(
      'INVALID_ARGUMENT',
      "group: is missing; members with the same name share the work: { group: 'billing' }",
    )
  }
  validateGroupName(group)
  return group
}

type Position = { position: StartPosition['position'] }

export function startPosition(start: GroupStart): Position {
  if (start === 'earliest') return { position: { case: 'earliest', value: true } }
  if (start === 'latest') return { position: { case: 'latest', value: true } }
  const time = typeof start === 'object' && start !== null && 'time' in start ? Number(start.time) : Number.NaN
  if (Number.isSafeInteger(time) && time >= 0) {
    checkOptions('a position', start, ['time'])
    return { position: { case: 'time', value: BigInt(time) } }
  }
  throw new MillraceError(
    'INVALID_ARGUMENT',
    `start: ${JSON.stringify(start)} is neither 'earliest' nor 'latest' nor { time }`,
  )
}
