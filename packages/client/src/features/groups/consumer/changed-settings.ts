/** Compares the options of a member with the settings of the group that it has joined. */
import { fieldsIn, GROUP_FIELDS } from '@millrace/record'
import type { ClusterDirectory } from '../../../cluster/cluster-directory.ts'
import { GroupAdmin } from '../admin/group-admin.ts'
import { type NewGroupOptions, warnOfOtherSettings } from '../group-options.ts'

/** To be called once the group exists. */
export async function compareSettings(
  directory: ClusterDirectory,
  { topic, group }: { readonly topic: string; readonly group: string },
  options: NewGroupOptions,
): Promise<void> {
  if (Object.keys(fieldsIn(GROUP_FIELDS, options)).length === 0) return
  // Without an answer there is nothing to tell, and the work goes on.
  const groups = await new GroupAdmin(directory).list(topic).catch(() => [])
  const found = groups.find(one => one.group === group)
  if (found !== undefined) warnOfOtherSettings(found, options)
}
