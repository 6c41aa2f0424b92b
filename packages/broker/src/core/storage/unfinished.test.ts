import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { FEATURE_LEVEL } from '@millrace/record'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { beginWork, checkFinished, endWork, markFeatureLevel } from './unfinished.ts'

test('software refuses a folder with an unknown feature level', async () => {
  const folder = temporaryFolder()
  await markFeatureLevel(folder, FEATURE_LEVEL)
  await checkFinished(folder)
  await markFeatureLevel(folder, FEATURE_LEVEL + 1)
  await expect(checkFinished(folder)).rejects.toMatchObject({
    code: 'VERSION_TOO_OLD',
    message: expect.stringContaining(`its data has feature level ${FEATURE_LEVEL + 1}: install a version of Millrace`),
  })
})

test('a replay of earlier levels does not lower the mark', async () => {
  const folder = temporaryFolder()
  await markFeatureLevel(folder, FEATURE_LEVEL + 1)
  await markFeatureLevel(folder, FEATURE_LEVEL)
  await expect(checkFinished(folder)).rejects.toMatchObject({ code: 'VERSION_TOO_OLD' })
})

test('the first release refuses a folder with a feature level, as unfinished work', async () => {
  const folder = temporaryFolder()
  await markFeatureLevel(folder, 2)
  const { what, advice } = JSON.parse(readFileSync(join(folder, 'unfinished'), 'utf8')) as Record<string, string>
  expect(`${what} was interrupted there; ${advice}`).toBe(
    'going back to an older version was interrupted there; its data has feature level 2: install a version of Millrace that knows it',
  )
})

test('no node starts in a folder with unfinished work', async () => {
  const folder = temporaryFolder()
  await beginWork(folder, { what: 'a restore', advice: 'restore again' })
  await expect(checkFinished(folder)).rejects.toMatchObject({ code: 'FOLDER_EMPTY' })
  await checkFinished(folder, 'a restore')
  await endWork(folder)
  await checkFinished(folder)
  writeFileSync(join(folder, 'unfinished'), 'not JSON')
  await expect(checkFinished(folder)).rejects.toThrow(/a restore or a recovery was interrupted/)
})
