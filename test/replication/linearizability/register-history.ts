/** Operations of clients on registers: the input of `checkLinearizable`. A register holds a value, or null for none. */

export type RegisterValue = string | null

export type RegisterAction =
  /** `value`: the value in the response. */
  | { readonly type: 'read'; readonly value: RegisterValue }
  | { readonly type: 'write'; readonly value: RegisterValue }
  /** `done`: false if the register did not hold `expected`. Ignored if the outcome is unknown. */
  | { readonly type: 'cas'; readonly expected: RegisterValue; readonly value: RegisterValue; readonly done: boolean }

export interface RegisterOperation {
  readonly key: string
  readonly action: RegisterAction
  /** Time of the call, on a clock that all operations of a history share. */
  readonly calledAt: number
  /**
   * Time of the response. Absent if the outcome is unknown: the operation may take effect at any time after its call,
   * or never.
   */
  readonly returnedAt?: number
  /** Name of the client, for messages. */
  readonly client?: string
}

/** An operation as one line of text. */
export function describeOperation({ action, calledAt, returnedAt, client, key }: RegisterOperation): string {
  const who = client === undefined ? '' : `${client} `
  return `[${calledAt}, ${returnedAt ?? 'unknown'}] ${who}${key}: ${describeAction(action, returnedAt !== undefined)}`
}

/** One line of text per operation, ordered by call and in aligned columns. */
export function describeHistory(history: readonly RegisterOperation[]): string[] {
  const sorted = history.toSorted((a, b) => a.calledAt - b.calledAt)
  const times = sorted.map(({ calledAt, returnedAt }) => `${calledAt} … ${returnedAt ?? 'unknown'}`)
  const widthOf = (texts: readonly string[]): number => Math.max(0, ...texts.map(text => text.length))
  const timeWidth = widthOf(times)
  const clientWidth = widthOf(sorted.map(({ client = '' }) => client))
  return sorted.map(({ client = '', action, returnedAt }, i) => {
    const what = describeAction(action, returnedAt !== undefined)
    return `  ${times[i]!.padEnd(timeWidth)}  ${client.padEnd(clientWidth)}  ${what}`
  })
}

function describeAction(action: RegisterAction, known: boolean): string {
  switch (action.type) {
    case 'read':
      return `read ${action.value}`
    case 'write':
      return `write ${action.value}`
    case 'cas':
      return `${action.expected} → ${action.value}${known && !action.done ? ' refused' : ''}`
  }
}
