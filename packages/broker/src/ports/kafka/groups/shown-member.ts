/** A Kafka consumer as descriptions and metrics of Millrace show it. */
import { randomInt } from 'node:crypto'
import { wallMs } from '@millrace/record/real-timers'
import type { KafkaMember } from '@millrace/topics'
import type { CallRights } from '../../../access/call-rights.ts'
import { GROUP_LIMITS } from './group-limits.ts'

export type ShownMember = Pick<KafkaMember, 'member' | 'info'>

/** The largest bound that `randomInt` supports. */
const MEMBER_MAX = 2 ** 48 - 1

export function shownMember(
  name: string,
  { address, identity }: Pick<CallRights, 'address' | 'identity'>,
): ShownMember {
  // Copy the prefix: a string slice would pin the whole name in memory.
  const short = Buffer.from(name.slice(0, GROUP_LIMITS.clientIdCharactersMax)).toString()
  return { member: randomInt(1, MEMBER_MAX), info: { name: short, address, identity, joinedMs: wallMs() } }
}
