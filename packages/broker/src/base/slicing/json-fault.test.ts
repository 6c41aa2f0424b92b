import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { findJsonFault } from './json-fault.ts'
import { runSliced } from './run-sliced.ts'

const faultOf = (text: string) => runSliced(findJsonFault(text), new AbortController().signal)

test.each([
  ['', 'expected a value at line 1, column 1'],
  ['{max: 1}', 'expected a name in double quotes at line 1, column 2'],
  ['{\r\n  "max": 1,\r\n}', 'expected a name in double quotes at line 3, column 1'],
  ['{"max" 1}', 'expected a colon at line 1, column 8'],
  ['{"max": True}', 'expected a value at line 1, column 9'],
  ['{"a": [1}', 'expected a comma or a closing bracket at line 1, column 9'],
  ['{}\n{}', 'expected the end at line 2, column 1'],
  ['["C:\\data"]', 'a missing quote, a control character or a wrong escape in the string at line 1, column 2'],
])('%j: %s', async (text, fault) => {
  expect(await faultOf(text)).toBe(fault)
})

test('finds a fault exactly where JSON.parse refuses the text', async () => {
  const edit = fc.constantFrom('', ...'{}[],:"\\ \n0-.et')
  await fc.assert(
    fc.asyncProperty(fc.json(), fc.nat(), fc.nat(1), edit, async (json, position, removed, inserted) => {
      const at = position % (json.length + 1)
      const text = json.slice(0, at) + inserted + json.slice(at + removed)
      if ((await faultOf(text)) === undefined) expect(() => JSON.parse(text)).not.toThrow()
      else expect(() => JSON.parse(text)).toThrow()
    }),
    { numRuns: 2_000 },
  )
})
