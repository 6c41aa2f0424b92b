/**
 * Converts an error's details to and from an `ErrorDetail`. All values travel as text, which earlier clients and nodes
 * read. `nonText` names those that have another type, because a user's text may look like a number.
 */
import type { ErrorDetail } from './gen/millrace/v1alpha1/errors_pb.ts'

type Details = Record<string, string | number | boolean>
type WireDetails = Pick<ErrorDetail, 'details' | 'nonText'>

export function encodeDetails(details: Readonly<Details>): WireDetails {
  const entries = Object.entries(details)
  return {
    details: Object.fromEntries(entries.map(([name, value]) => [name, String(value)])),
    nonText: entries.filter(([, value]) => typeof value !== 'string').map(([name]) => name),
  }
}

/** The details with the types that they were thrown with, and the leader if the error names one. */
export function decodeDetails({ details, nonText, notLeader }: ErrorDetail): Details {
  const decoded: Details = { ...details }
  for (const [name, text] of Object.entries(details))
    if (nonText.includes(name)) decoded[name] = text === 'true' || (text !== 'false' && Number(text))
  if (notLeader === undefined) return decoded
  const { leaderNode, leaderUrl, term } = notLeader
  return { ...decoded, leaderNode, leaderUrl, term: Number(term) }
}
