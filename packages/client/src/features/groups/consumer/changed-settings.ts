/** Warns if a member's options differ from the settings of the consumer group that it has joined. */
import { fieldsIn, GROUP_FIELDS } from '@millrace/record'
import type { ClusterDirectory } from '../../../cluster/cluster-directory.ts'
import { GroupAdmin } from '../admin/group-admin.ts'
import { type NewGroupOptions, warnOfOtherSettings } from '../group-options.ts'

/** Warns if a consumer group's settings differ from `options`. The group must already exist. */
export async function compareSettings(
  directory: ClusterDirectory,
  { topic, group }: { readonly topic: string; readonly group: string },
  options: NewGroupOptions,
): Promise<void> {
  if (Object.keys(fieldsIn(GROUP_FIELDS, options)).length === 0) return
  // The comparison only produces a warning, so a failed request is ignored.
  const groups = await new GroupAdmin(directory).list(topic).catch(() => [])
  const found = groups.find(one => one.group === group)
  if (found !== undefined) warnOfOtherSettings(found, options)
}
