/** A node of an earlier version leaves out the settings of a group that it does not know. */
import { create } from '@bufbuild/protobuf'
import { ConsumerGroupSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { compareWithExisting, GroupAdmin } from '../features/groups/admin/group-admin.ts'
import type { ClusterDirectory } from './cluster-directory.ts'

const group = create(ConsumerGroupSchema, { topic: 'jobs', group: 'g', settings: { attemptsMax: 5, ratePerSecond: 0 } })
const change = async () => ({ group, created: true })
const admin = new GroupAdmin({ change, ensure: change } as unknown as ClusterDirectory)

test.each(['keyConcurrency', 'keyRatePerSecond'])('%s fails there, and other settings do not', async name => {
  const error = { code: 'UNSUPPORTED', message: expect.stringMatching(`^${name}: .* upgrade all nodes`) }
  await expect(admin.ensure('jobs', 'g', { order: 'none', [name]: 2 })).rejects.toMatchObject(error)
  await expect(admin.alter('jobs', 'g', { [name]: 2 })).rejects.toMatchObject(error)
  expect(await admin.alter('jobs', 'g', { attemptsMax: 5 })).toMatchObject({ attemptsMax: 5, [name]: 0 })
})

test('deadLetters fails there, also for a group that exists, unless it is null', async () => {
  const settings = { deadLetters: { topic: 'failed' } }
  await expect(admin.ensure('jobs', 'g', settings)).rejects.toThrow(/^deadLetters: .* upgrade all nodes/)
  await expect(admin.alter('jobs', 'g', settings)).rejects.toThrow(/^deadLetters: .* upgrade all nodes/)
  expect(() => compareWithExisting(group, settings)).toThrow(/^deadLetters: .* upgrade all nodes/)
  expect(await admin.ensure('jobs', 'g', { deadLetters: null })).toBe(true)
})
