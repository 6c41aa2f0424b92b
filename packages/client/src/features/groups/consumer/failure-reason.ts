const CAUSES_MAX = 4

/**
 * Formats a thrown value as one line. Includes its causes, because `fetch` puts the details there: `fetch failed:
 * connect ECONNREFUSED 127.0.0.1:8080`.
 */
export function failureReason(thrown: unknown): string {
  const parts: string[] = []
  for (let at = thrown; at !== undefined && at !== null && parts.length < CAUSES_MAX; ) {
    const part = messageOf(at)
    if (part !== '' && part !== parts.at(-1)) parts.push(part)
    at = typeof at === 'object' && 'cause' in at ? at.cause : undefined
  }
  return parts.join(': ') || 'the handler failed'
}

function messageOf(thrown: NonNullable<unknown>): string {
  if (typeof thrown !== 'object') return String(thrown)
  if ('message' in thrown && typeof thrown.message === 'string') {
    // After several failed connection attempts, Node throws an AggregateError with an empty message.
    if (thrown.message !== '' || !(thrown instanceof AggregateError)) return thrown.message
    return thrown.errors.map(error => failureReason(error)).join(', ')
  }
  try {
    return JSON.stringify(thrown)
  } catch {
    return String(thrown)
  }
}
