/** The flags that select one key. */

import { parseBase64 } from '@millrace/broker/text'
import { type Command, Option } from 'commander'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

export interface KeyFlags {
  readonly key?: string
  readonly keyEncoding?: 'base64'
}

export function addKeyOptions(command: Command): Command {
  return command.option('--key <KEY>', 'only this key').addOption(keyEncodingOption())
}

export function keyEncodingOption(): Option {
  return new Option('--key-encoding <NAME>', 'the key is binary, and encoded').choices(['base64'])
}

/** The key as an option of a call; empty without `--key`. @throws CliError */
export function keyOf(flags: KeyFlags): { readonly key?: Uint8Array } {
  if (flags.key !== undefined) return { key: keyBytes('--key', flags.key, flags) }
  if (flags.keyEncoding === undefined) return {}
  throw new CliError('--key-encoding needs --key', EXIT.usage)
}

/** @throws CliError */
export function keyBytes(what: string, text: string, { keyEncoding }: Pick<KeyFlags, 'keyEncoding'>): Uint8Array {
  const bytes = keyEncoding === undefined ? Buffer.from(text) : parseBase64(text)
  if (bytes !== undefined) return bytes
  throw new CliError(`${what} is not base64`, EXIT.usage)
}
