import { PassThrough } from 'node:stream'
import type { Option } from 'commander'
import { expect, test } from 'vitest'
import { allCommands, buildProgram } from '../program.ts'
import { CliError } from '../terminal/cli-error.ts'
import { streamTerminal } from '../terminal/terminal.ts'

const terminal = streamTerminal(new PassThrough() as unknown as NodeJS.WriteStream, new PassThrough())
const program = await buildProgram(terminal)

/** What the option makes of a text, or its error. */
function parsed({ parseArg }: Option, value: string): unknown {
  try {
    return parseArg?.(value, undefined)
  } catch (error) {
    return error
  }
}

const numeric = allCommands(program).flatMap(command =>
  command.options
    .filter(option => typeof parsed(option, '1000') === 'number' || typeof parsed(option, '3') === 'number')
    .map((option): [string, Option] => [`${command.name()} ${option.flags}`, option]),
)

test('there are options for numbers', () => expect(numeric.length).toBeGreaterThan(20))

test.each(numeric)('%s takes an exact number or names what is wrong', (_, option) => {
  for (const text of ['-1', 'NaN', '0.5', '2147483648', '4294967296', '9007199254740992', '99999999TiB', 'Infinity']) {
    const result = parsed(option, text)
    const mayBePart = /--(key-)?rate/.test(option.flags)
    if (typeof result === 'number') expect((mayBePart || Number.isSafeInteger(result)) && result >= 0, text).toBe(true)
    else expect(result, text).toBeInstanceOf(CliError)
  }
})
