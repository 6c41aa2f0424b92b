import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { FEATURE_LEVEL } from '@millrace/record'
import { expect, test } from 'vitest'
import type { StartError } from '../../base/support/start-error.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { beginWork, checkFinished, endWork, markedFeatureLevel, markFeatureLevel } from './unfinished.ts'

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
})

test('a flipped bit in a level mark either leaves its level intact, or is reported as damage of that file', async () => {
  const folder = temporaryFolder()
  const path = join(folder, 'unfinished')
  await markFeatureLevel(folder, FEATURE_LEVEL)
  const intact = readFileSync(path)
  const outcomes = new Set<unknown>()
  for (let at = 0; at < intact.length; at++) {
    writeFileSync(path, intact.with(at, intact[at]! ^ 1))
    const level = checkFinished(folder).then(() => markedFeatureLevel(folder))
    outcomes.add(await level.catch((error: StartError) => `${error.code}: ${error.message}`))
  }
  expect(outcomes.delete(FEATURE_LEVEL)).toBe(true)
  expect([...outcomes]).toEqual([expect.stringContaining(`STORAGE_DAMAGED: ${path} is damaged`)])
  expect([...outcomes].join()).not.toMatch(/restore|recover/)
})
