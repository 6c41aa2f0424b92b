/** The stored form of a settings history. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import type { SettingsHistory as HistoryMessage, SettingsHistorySchema } from '@millrace/proto'
import { InvariantError } from '../base/invariant-error.ts'
import type { SettingsHistory } from '../base/settings-history.ts'

/** The field `history` of a message, or no field. */
export function historyField(history: SettingsHistory | undefined): {
  readonly history?: MessageInitShape<typeof SettingsHistorySchema>
} {
  if (history === undefined) return {}
  const named = Object.entries(history.named).map(([name, value]) => ({ name, value }))
  return { history: { named, altered: [...history.altered], isIncomplete: history.isIncomplete } }
}

/** @throws InvariantError if the message needs a newer version */
export function historyOf(message: HistoryMessage | undefined): { readonly history?: SettingsHistory } {
  if (message === undefined) return {}
  if ([message, ...message.named].some(part => part.$unknown !== undefined))
    throw new InvariantError("the catalogue's log holds a history of settings that needs newer software")
  const named = Object.fromEntries(message.named.map(({ name, value }) => [name, value]))
  return { history: { named, altered: message.altered, isIncomplete: message.isIncomplete } }
}
