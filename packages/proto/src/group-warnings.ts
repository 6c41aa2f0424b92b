/** What the SDK, HTTP and the command say about a change of a consumer group that has succeeded. */
import { unreadTombstoneWarnings } from './erasure-status.ts'

export function groupChangeWarnings(
  request: Parameters<typeof unreadTombstoneWarnings>[0],
  answer: { readonly unreadTombstones?: number; readonly overtaken?: number },
): readonly string[] {
  const { overtaken = 0 } = answer
  const warnings = unreadTombstoneWarnings(request, answer)
  if (overtaken === 0) return warnings
  const records = overtaken === 1 ? '1 retried record' : `${overtaken} retried records`
  return [
    ...warnings,
    `group ${request.group} of ${request.topic} has let later jobs pass ${records}: those may have run already`,
  ]
}
