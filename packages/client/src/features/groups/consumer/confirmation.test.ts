import { MillraceError } from '@millrace/record'
import { expect, test, vi } from 'vitest'
import { Confirmation } from './confirmation.ts'

test('a confirmation can be chained like a promise', async () => {
  const refused = new Confirmation(() => Promise.reject(new MillraceError('RECORD_TAKEN_BACK', 'taken back')))
  const ended = vi.fn()
  expect(await refused.catch(error => error)).toMatchObject({ code: 'RECORD_TAKEN_BACK' })
  await expect(refused.finally(ended)).rejects.toThrow('taken back')
  await new Confirmation(async () => {}).finally(ended)
  expect(ended).toHaveBeenCalledTimes(2)
})
