import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { StartError } from '../../base/support/start-error.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { withBallast } from './free-space.ts'

function folderWithBallast(): { readonly dataDir: string; readonly ballast: string } {
  const dataDir = temporaryFolder()
  const ballast = join(dataDir, 'log', 'ballast')
  mkdirSync(join(dataDir, 'log'))
  writeFileSync(ballast, 'space')
  return { dataDir, ballast }
}

test.each([
  ['the free space', new StartError('DISK_FULL', 'the disk is full')],
  ['a quota', Object.assign(new Error('write'), { code: 'Unknown system error -122', errno: -122 })],
])('a node uses its reserved file to start if it lacks %s', async (_name, refusal) => {
  const { dataDir, ballast } = folderWithBallast()
  const open = async (): Promise<string> => {
    if (existsSync(ballast)) throw refusal
    return 'open'
  }
  expect(await withBallast(dataDir, open)).toBe('open')
  await expect(withBallast(dataDir, () => Promise.reject(refusal))).rejects.toBe(refusal)
})

test('the reserved file is kept if a start fails for another reason', async () => {
  const { dataDir, ballast } = folderWithBallast()
  const refusal = new StartError('FOLDER_IN_USE', 'another process runs there')
  await expect(withBallast(dataDir, () => Promise.reject(refusal))).rejects.toBe(refusal)
  expect(existsSync(ballast)).toBe(true)
})
