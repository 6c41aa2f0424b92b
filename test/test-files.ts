/**
 * Which test files a suite runs, and in which mode. Most end-to-end tests call a cluster of the testkit, which with
 * `SECURE=1` uses TLS and asks who calls. A run takes every second of their files in this mode, and on the next day the
 * others. Files with `@module-tag one-mode` choose their clusters themselves.
 */
import { spawnSync } from 'node:child_process'
import { testDay } from '../packages/log-store/src/testing/daily-share.ts'
import { outOfTurn } from './long-tests.ts'

/** Those with the tag `slow`, those without it, or those that can run with `SECURE=1`. */
export type Tests = 'quick' | 'slow' | 'secure'

/** Files that contain a text. Searching is faster than letting Vitest load all files. */
function filesWith(text: string, path: string = '*.test.ts'): readonly string[] {
  const { stdout } = spawnSync('git', ['grep', '--untracked', '-lF', text, '--', path], { encoding: 'utf8' })
  return stdout.split('\n').filter(file => file !== '')
}

/** Arguments of Vitest that select tests. */
export function selected(tests: Tests): readonly string[] {
  if (tests === 'secure') return secureFiles(tests)
  const whole = filesWith('@module-tag slow')
  if (tests === 'quick') return [...whole.flatMap(file => ['--exclude', file]), '--tags-filter', '!slow']
  return [...[...whole, ...filesWith("tags: ['slow']")].filter(hasItsTurn), '--tags-filter', 'slow']
}

export function hasItsTurn(file: string): boolean {
  return !outOfTurn().includes(file)
}

/** The files of end-to-end tests that run with `SECURE=1`. The variable itself, 0 or 1, chooses one mode for all. */
export function secureFiles(tests: Tests): readonly string[] {
  const secure = tests === 'secure' ? '1' : process.env.SECURE
  const [oneMode, slow] = [filesWith('@module-tag one-mode'), filesWith('@module-tag slow')]
  const isSelected = (file: string): boolean => tests === 'secure' || slow.includes(file) === (tests === 'slow')
  const files = filesWith('', 'test/end-to-end/*.test.ts').filter(file => !oneMode.includes(file) && isSelected(file))
  return files.filter((_, at) => (secure === undefined ? (at + testDay()) % 2 === 0 : secure === '1'))
}
