/** Judges a run of sessions: every reader has each chunk that was sent, once and in order. No I/O. */

/** What one reader has got of a session, from its beginning. */
export interface Reading {
  readonly reader: string
  readonly chunks: readonly string[]
  /** False if the reader left before the end. */
  readonly isComplete: boolean
}

export interface SessionHistory {
  readonly name: string
  /** In order, beginning with those that a fork inherits. No two are equal. */
  readonly sent: readonly string[]
  readonly inherited: number
  readonly readings: readonly Reading[]
}

export interface SessionsHistory {
  readonly sessions: readonly SessionHistory[]
  /** The chunks in the records of the topic, by key. */
  readonly records: ReadonlyMap<string, readonly string[]>
}

/** On average. */
const CHUNKS_PER_SESSION_MIN = 5
/** Two tabs, and the read at the end. */
const COMPLETE_READINGS_MIN = 3
const SHOWN_LENGTH_MAX = 60

export function checkSessions({ sessions, records }: SessionsHistory): string[] {
  const violations = sessions.flatMap(session => violationsOf(session, records.get(session.name) ?? []))
  const names = new Set(sessions.map(({ name }) => name))
  for (const key of records.keys()) if (!names.has(key)) violations.push(`the topic has records of ${key}, no session`)
  const chunks = sessions.reduce((sum, { sent, inherited }) => sum + sent.length - inherited, 0)
  if (chunks <= CHUNKS_PER_SESSION_MIN * sessions.length)
    violations.push(`too little happened: ${chunks} chunks in ${sessions.length} sessions`)
  return violations
}

function violationsOf({ name, sent, inherited, readings }: SessionHistory, records: readonly string[]): string[] {
  const found = [
    ...readings.map(reading => differenceOf(sent, reading)),
    differenceOf(sent.slice(inherited), { reader: 'the topic', chunks: records, isComplete: true }),
  ]
  const complete = readings.filter(({ isComplete }) => isComplete).length
  if (complete < COMPLETE_READINGS_MIN) found.push(`only ${complete} readers came to the end`)
  return found.filter(violation => violation !== undefined).map(violation => `${name}: ${violation}`)
}

/** The first difference. */
function differenceOf(sent: readonly string[], { reader, chunks, isComplete }: Reading): string | undefined {
  const at = chunks.findIndex((chunk, index) => chunk !== sent[index])
  if (at === -1)
    return isComplete && chunks.length < sent.length ? `${reader} has lost chunk ${chunks.length}` : undefined
  const number = sent.indexOf(chunks[at]!)
  if (number === -1)
    return `${reader} has at ${at} what nobody sent: ${JSON.stringify(chunks[at]!.slice(0, SHOWN_LENGTH_MAX))}`
  if (number < at) return `${reader} has chunk ${number} twice`
  return chunks.includes(sent[at]!) ? `${reader} has chunk ${number} before ${at}` : `${reader} has lost chunk ${at}`
}
