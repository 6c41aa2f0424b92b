/** Builds the program that all end-to-end tests run, before the first of them. */
import { builtCli } from '../../../bench/src/built-program.ts'

export default async function build(): Promise<void> {
  await builtCli()
}
