/** Warns if a member's options differ from the settings of the consumer group that it has joined. */
import { fieldsIn, GROUP_FIELDS } from '@millrace/record'
import type { ClusterDirectory } from '../../../cluster/cluster-directory.ts'
import { compareWithExisting } from '../admin/group-admin.ts'
import type { NewGroupOptions } from '../group-options.ts'

/** See {@link compareWithExisting}. The group must already exist. */
export async function compareSettings(
  directory: ClusterDirectory,
  { topic, group }: { readonly topic: string; readonly group: string },
  options: NewGroupOptions,
): Promise<void> {
  if (Object.keys(fieldsIn(GROUP_FIELDS, options)).length === 0 && options.deadLetters === undefined) return
  // The member is already running, so a failed request is ignored.
  const answer = await directory.call(({ groups }, call) => groups.listGroups({ topic }, call)).catch(() => undefined)
  const found = answer?.groups.find(one => one.group === group)
  if (found !== undefined) compareWithExisting(found, options)
}
