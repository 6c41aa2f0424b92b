import { type ErrorCode, MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import type { CallRights } from '../../../access/call-rights.ts'
import { HeldBytes } from '../../../access/held-bytes.ts'
import { MEMBER } from '../../../testing/kafka-member.ts'
import { CoordinatedGroup } from './coordinated-group.ts'

const OPTIONS = {
  gatherMs: 0,
  newMemberId: () => 'a',
  isOwnId: () => true,
  nextGeneration: () => 1,
  firstGeneration: 0,
}

test('a member stays while the node cannot check its token, and leaves nothing behind when it is revoked', () => {
  const node = new HeldBytes(1_048_576)
  let code: ErrorCode | undefined
  const rights: Pick<CallRights, 'caller' | 'held' | 'require'> = {
    caller: { type: 'token', hash: 'a' },
    held: node.of('shop'),
    require: () => {
      if (code !== undefined) throw new MillraceError(code, 'refused')
    },
  }
  const group = new CoordinatedGroup('billing', OPTIONS)
  group.join(MEMBER, { access: rights as CallRights, topics: new Set(['orders']), bytes: 100 }, 0, () => undefined)
  const after = (refusal: ErrorCode) => {
    code = refusal
    group.expelRevoked(0, () => false)
    return [group.classic.members.length, group.topics, node.bytes]
  }
  expect(after('NO_LEADER')).toEqual([1, ['orders'], 100])
  expect(after('UNAUTHENTICATED')).toEqual([0, [], 0])
})
