/** Compares the manual's tables of limits and defaults with the product. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { CLIENT_DEFAULTS, LIMITS } from '@millrace/client'
import { NUMBER_RANGES, type NumberName, rangeText } from '@millrace/record'
import { expect, test } from 'vitest'

/** The rows of a page that begin with a name and a number. */
function valuesOf(page: string): ReadonlyMap<string, number> {
  const text = readFileSync(join(import.meta.dirname, '../../docs/reference', page), 'utf8')
  const rows = [...text.matchAll(/^\| `(\w+)` \| ([\d,]+) \|/gm)]
  return new Map(rows.map(([, name, value]) => [name!, Number(value!.replaceAll(',', ''))]))
}

test('limits.md lists every limit of records and topics', () => {
  expect([...valuesOf('limits.md')]).toEqual(Object.entries(LIMITS))
})

test('limits.md lists the range of every number', () => {
  const text = readFileSync(join(import.meta.dirname, '../../docs/reference/limits.md'), 'utf8')
  const rows = [...text.matchAll(/^\| `(\w+)` \| ((?:whole )?number [^|]+) \|/gm)].map(([, name, range]) => [
    name,
    range,
  ])
  expect(rows).toEqual(Object.keys(NUMBER_RANGES).map(name => [name, rangeText(name as NumberName)]))
})

test('append.md lists every default of the client', () => {
  const text = readFileSync(join(import.meta.dirname, '../../docs/concepts/append.md'), 'utf8')
  const rows = [...text.matchAll(/^\| `(\w+)` \| (\w+) \| /gm)].map(([, name, value]) => `${name} ${value}`)
  const defaults = Object.entries(CLIENT_DEFAULTS).map(entry => entry.join(' '))
  expect(rows.toSorted()).toEqual(defaults.toSorted())
})
