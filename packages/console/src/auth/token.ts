/** The token that calls of this tab carry: one that was typed in, or the access token of an account. */
import { tabKey } from './tab-store.ts'

const KEY = tabKey('token')

export function token(): string {
  return sessionStorage.getItem(KEY) ?? ''
}

export function keepToken(value: string): void {
  if (value === '') sessionStorage.removeItem(KEY)
  else sessionStorage.setItem(KEY, value)
}
