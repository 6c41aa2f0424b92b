/** Names the consumer groups that may still have their own copies of erased data. */
import type { VNode } from 'preact'

export function GroupsBehind({ groups = [] }: { readonly groups: readonly string[] | undefined }): VNode | null {
  if (groups.length === 0) return null
  return <p class="head warn">These groups have not handled the tombstone of an erasure yet: {groups.join(', ')}</p>
}
