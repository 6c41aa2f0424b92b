/** The rules of an order. They know nothing of Millrace. */

export type OrderEvent =
  | { readonly type: 'placed'; readonly customer: string; readonly cents: number }
  | { readonly type: 'paid' | 'invoiced' | 'cancelled' }

/** Returns the events that follow from a command. It may run several times, so it has no effects. */
export type Rule = (history: readonly OrderEvent[]) => readonly OrderEvent[]

/** The order is not in a state for the command. */
export class Refused extends Error {}

export function place(customer: string, cents: number): Rule {
  return history => {
    if (history.length > 0) throw new Refused('the order exists')
    return [{ type: 'placed', customer, cents }]
  }
}

export const pay: Rule = history => whileOpen(history, [{ type: 'paid' }, { type: 'invoiced' }])

export const cancel: Rule = history => whileOpen(history, [{ type: 'cancelled' }])

function whileOpen(history: readonly OrderEvent[], events: readonly OrderEvent[]): readonly OrderEvent[] {
  const state = history.at(-1)?.type ?? 'unknown'
  if (state !== 'placed') throw new Refused(`the order is ${state}`)
  return events
}
