/** Warns before a node's certificate expires. */

const DAY_MS = 86_400_000
const WARNING_DAYS = 30

/** Returns an expiry warning with its remedy, or undefined if the certificate is valid for at least 30 more days. */
export function certificateProblem(end: Date, nowMs: number): string | undefined {
  const days = Math.floor((end.getTime() - nowMs) / DAY_MS)
  if (days >= WARNING_DAYS) return undefined
  const day = end.toISOString().slice(0, 10)
  const advice = 'Replace the files of tls.cert and tls.key (millrace certs create-node); no restart is necessary'
  if (end.getTime() <= nowMs)
    return `the certificate of this node has expired on ${day}, and no caller accepts it. ${advice}`
  return `the certificate of this node ends on ${day}, ${days === 0 ? 'within a day' : `in ${days} days`}. ${advice}`
}
