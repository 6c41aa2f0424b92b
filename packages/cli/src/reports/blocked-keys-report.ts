/** The keys of a consumer group whose records wait, as `millrace groups keys` shows them. */
import { isUtf8 } from 'node:buffer'
import { type BlockedKey, type BlockReasonName, blockReasonName, plainBlockReason } from '@millrace/proto'
import { plainFields } from '@millrace/record'
import { printable } from '../terminal/printable.ts'
import { formatAge, formatCount } from '../terminal/quantities.ts'
import { left, right, tableLines } from '../terminal/table.ts'
import type { Terminal } from '../terminal/terminal.ts'

const WAITS_FOR: Readonly<Record<BlockReasonName, string>> = {
  paused: 'a resume',
  parked: 'its parked record',
  retry: 'a retry',
  rate: 'its rate',
  failures: 'fewer parked records',
  otherPartition: 'another partition',
  handler: 'a handler',
}

/** Quotes a key, so that its spaces show and its control characters do nothing. */
export function keyText(key: Uint8Array): string {
  const bytes = Buffer.from(key)
  return isUtf8(bytes) ? printable(JSON.stringify(bytes.toString())) : `${bytes.toString('base64')} (base64)`
}

export function blockedKeyJson({ key, reason, ...others }: BlockedKey): object {
  const bytes = key && Buffer.from(key)
  const text =
    bytes && (isUtf8(bytes) ? { key: bytes.toString() } : { key: bytes.toString('base64'), keyEncoding: 'base64' })
  return { ...text, ...plainBlockReason(reason), ...plainFields(others) }
}

export function printBlockedKeys(
  terminal: Terminal,
  keys: readonly BlockedKey[],
  more: boolean,
  nowMs: number = Date.now(),
): void {
  if (keys.length === 0) {
    terminal.note('no key is paused, and the leaders know of none whose records wait')
    return
  }
  const ageOf = (time: bigint | undefined): string => (time === undefined ? '' : formatAge(nowMs - Number(time)))
  const columns = [...left('key', 'waits for'), ...right('records', 'oldest', 'paused for')]
  const rows = keys.map(({ key, id, reason, records, oldestTime, pausedTime }) => [
    key === undefined ? (id === '' ? 'not shown' : `id ${id}`) : keyText(key),
    WAITS_FOR[blockReasonName(reason)],
    formatCount(Number(records)),
    ageOf(oldestTime),
    ageOf(pausedTime),
  ])
  for (const line of tableLines(columns, rows)) terminal.print(line)
  if (keys.some(({ reason }) => blockReasonName(reason) === 'parked'))
    terminal.note('millrace groups retry or drop frees the keys that wait for their parked records')
  if (keys.some(({ records, key }) => records === 0n && key === undefined))
    terminal.note('waiting records, and with them the text of a key, are found only while the group has workers')
  if (more) terminal.note('there are more such keys: raise --count')
}
