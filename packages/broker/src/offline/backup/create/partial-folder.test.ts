import { symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../../testing/temporary-folder.ts'
import { PartialFolder } from './partial-folder.ts'

test('a lack of space is reported with advice, not as an error number', async context => {
  if (process.platform !== 'linux') return context.skip('not run: /dev/full is of Linux')
  const folder = await PartialFolder.make(join(temporaryFolder(), 'backup'))
  await symlink('/dev/full', join(folder.path, 'frames'))
  await expect(folder.write('frames', [new Uint8Array(100)])).rejects.toMatchObject({
    code: 'DISK_FULL',
    message: expect.stringMatching(/backup\.partial: the disk is full after 0 bytes of frames\. .* free some space/),
  })
  await folder.remove()
})
