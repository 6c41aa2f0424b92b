/** Compares a member's settings with those of its group during an upgrade, when the node that it joined may not have. */
import { fieldsIn, GROUP_FIELDS, NAMED_SETTINGS_LEVEL } from '@millrace/record'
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
  const isComparedByNodes = (): boolean => (directory.known(topic)?.featureLevel ?? 0) >= NAMED_SETTINGS_LEVEL
  if (isComparedByNodes()) return
  // The member is already running, so a failed request is ignored. The cached feature level may be outdated.
  const answer = await directory
    .current(topic)
    .then(() => directory.call(({ groups }, call) => groups.listGroups({ topic }, call)))
    .catch(() => undefined)
  const found = answer?.groups.find(one => one.group === group)
  if (found !== undefined && !isComparedByNodes()) compareWithExisting(found, options)
}
