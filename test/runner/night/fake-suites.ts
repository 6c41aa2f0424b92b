/** Tiny suites for the tests of the night. Their items pass at once, except those named `fails`, `crashes` and `waits`. */
import type { ListSuite, SeedSuite, Verdict } from './night-suite.ts'

/** While `HOLD` is set, the item `waits` starts a process in a group of its own, and prints the ids of both. */
const LIST_PROGRAM = `
const [item] = process.argv.slice(1)
if (item === 'crashes') process.exit(3)
if (item === 'waits' && process.env.HOLD) {
  const { pid } = require('node:child_process').spawn('sleep', ['600'], { detached: true, stdio: 'ignore' })
  console.log('holding ' + process.pid + ' ' + pid)
} else console.log(item === 'fails' ? 'fails: FAILED\\n0 passed, 1 failed' : item + ': ok\\n1 passed, 0 failed')
`

function verdictOf(line: string): Verdict | undefined {
  const [, item, word] = /^(\w+): (ok|FAILED)$/.exec(line) ?? []
  return item === undefined ? undefined : { item, passed: Number(word === 'ok'), failed: Number(word !== 'ok') }
}

export function fakeList(name: string, items: readonly string[], changes: Partial<ListSuite> = {}): ListSuite {
  return {
    kind: 'list',
    name,
    share: 1,
    noun: 'items',
    items,
    stretchItemsMax: 1,
    placeholder: 'ITEM',
    program: chosen => ({ command: [process.execPath, '-e', LIST_PROGRAM, ...chosen] }),
    verdictOf,
    repeat: chosen => `${name} ${chosen.join(' ')}`,
    ...changes,
  }
}

/** Each stretch passes two seeds, and then waits until it is stopped. */
export function fakeSeeds(name: string, changes: Partial<SeedSuite> = {}): SeedSuite {
  return {
    kind: 'seeds',
    name,
    share: 1,
    stretchMsMax: 60_000,
    program: first => ({
      command: [
        process.execPath,
        '-e',
        `console.log('${first}: ok\\n${first + 1}: ok'); setTimeout(() => {}, 600_000)`,
      ],
    }),
    verdictOf,
    repeat: (first, seeds) => `${name} --seed ${first} --seeds ${seeds}`,
    ...changes,
  }
}
