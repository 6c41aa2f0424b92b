import { expect, test } from 'vitest'
import { MillraceError } from './errors.ts'
import { otherTopicSettings, withKnownSettings } from './topic-fields.ts'

test('keys and cleanupPolicy differ like other settings, and absent ones have their defaults', () => {
  expect(otherTopicSettings('a', { keys: false, cleanupPolicy: 'delete' }, {})).toBeUndefined()
  expect(otherTopicSettings('a', {}, { keys: true, cleanupPolicy: 'compact' })).toBeUndefined()
  expect(otherTopicSettings('a', { keys: true, cleanupPolicy: 'compact' }, {})).toContain(
    'has keys false, not true; cleanupPolicy delete, not compact.',
  )
})

test('settings that an older node has left out are an error', async () => {
  const answer = (created: boolean) => Promise.resolve({ topic: { config: { partitions: 3 } }, created })
  const ensure = { name: 'a', ifNotExists: true }
  await expect(withKnownSettings(ensure, { keys: true }, answer(true))).rejects.toMatchObject({
    code: 'UNSUPPORTED',
    message: 'topic a exists now and has keys false, not true: a node does not know keys yet; upgrade all nodes',
  })
  await expect(withKnownSettings({ name: 'a' }, { cleanupPolicy: 'compact' }, answer(false))).rejects.toThrow('upgrade')
  await expect(withKnownSettings(ensure, { keys: true }, answer(false))).resolves.toBeDefined()
  await expect(withKnownSettings(ensure, { keys: false }, answer(true))).resolves.toBeDefined()
})

test('a change that an older node finds empty says to upgrade', async () => {
  const refuse = (message: string) => Promise.reject(new MillraceError('INVALID_ARGUMENT', message))
  const empty = 'topic a: nothing was named that is to be changed'
  await expect(withKnownSettings({ name: 'a' }, { keys: true }, refuse(empty))).rejects.toThrow('upgrade all nodes')
  await expect(withKnownSettings({ name: 'a' }, {}, refuse(empty))).rejects.toThrow(empty)
  await expect(withKnownSettings({ name: 'a' }, { keys: true }, refuse('another'))).rejects.toThrow('another')
})
