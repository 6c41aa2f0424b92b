import { expect, test } from 'vitest'
import { MillraceError } from './errors.ts'
import { withKnownSettings } from './topic-fields.ts'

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
