/** Kafka's config value types and their parsers, which ignore surrounding spaces as Kafka does. */

export interface SettingType<T> {
  /** The config type's id in the Kafka protocol. */
  readonly id: number
  /** Describes a Kafka config type's valid values, for error messages. */
  readonly expected: string
  /** @returns undefined if the text is not a valid value of this type */
  read(text: string): T | undefined
}

export const LONG_MAX: bigint = 2n ** 63n - 1n

function wholeNumber(id: number, max: bigint): SettingType<bigint> {
  const read = (text: string): bigint | undefined => {
    if (!/^[+-]?\d{1,19}$/.test(text.trim())) return undefined
    const value = BigInt(text)
    return value <= max && value >= -max - 1n ? value : undefined
  }
  return { id, expected: `a whole number up to ${max}`, read }
}

export const INT: SettingType<bigint> = wholeNumber(3, 2n ** 31n - 1n)
export const LONG: SettingType<bigint> = wholeNumber(5, LONG_MAX)

export const BOOLEAN: SettingType<boolean> = {
  id: 1,
  expected: 'true or false',
  read: text => (/^(true|false)$/i.test(text.trim()) ? /true/i.test(text) : undefined),
}

export const TEXT: SettingType<string> = { id: 2, expected: 'a text', read: text => text.trim() }

export const FRACTION: SettingType<number> = {
  id: 6,
  expected: 'a number from 0 to 1',
  read: text => (text.trim() !== '' && Number(text) >= 0 && Number(text) <= 1 ? Number(text) : undefined),
}

export const LIST: SettingType<readonly string[]> = { id: 7, expected: 'a list', read: itemsOf }

export function itemsOf(text: string): readonly string[] {
  return text.trim() === '' ? [] : [...new Set(text.split(',').map(item => item.trim()))]
}
