import { asError } from '../contract/log-error.ts'
import { removeIfExists } from '../disk/disk.ts'
import type { StoreContext } from './store-context.ts'

/** Moves an obsolete segment or patch file to the trash, and deletes its index. */
export async function discardSegment(
  context: Pick<StoreContext, 'trash' | 'disk' | 'onProblem'>,
  group: number,
  path: string,
): Promise<void> {
  try {
    await context.trash.take(path, `${group}-${path.slice(path.lastIndexOf('/') + 1)}`)
    await removeIfExists(context.disk, path.replace(/\.(log|patch)$/, '.index'))
  } catch (error) {
    context.onProblem(asError(error))
  }
}
