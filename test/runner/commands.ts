/** The commands that suites run. */
import type { Suite } from './run-suite.ts'

type Command = Suite['command']
type Variables = Readonly<Record<string, string>>

export function script(file: string, ...args: readonly string[]): Command {
  return [process.execPath, '--conditions=millrace-source', file, ...args]
}

export function vitest(project: string, ...args: readonly string[]): Command {
  const reporters = ['--reporter=minimal', '--reporter=./test/runner/vitest-reporter.ts']
  return ['vitest', 'run', '--project', project, ...reporters, ...args]
}

export function simulation(args: string): Command {
  return script('test/replication/sim/main.ts', ...args.split(' '))
}

/** The flags save a fifth of the processor time. */
export function world(...args: readonly string[]): Command {
  const flags = ['--max-semi-space-size=64', '--single-threaded-gc']
  return [process.execPath, ...flags, ...script('test/cluster/world/main.ts', ...args).slice(1)]
}

export function mutants(...names: readonly string[]): Command {
  return script('test/mutants/main.ts', ...names)
}

/** Returns the variables that make tests try all their cases, with this seed. */
export function exhaustiveVariables(seed: number, others: Variables = {}): Variables {
  return { ...others, TEST_ALL: '1', TEST_SEED: String(seed) }
}

/** Returns the command line as one types it into a shell. */
export function withVariables(variables: Variables, commandLine: string): string {
  return [...Object.entries(variables).map(entry => entry.join('=')), commandLine].join(' ')
}
