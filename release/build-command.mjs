/** Makes the `millrace` command of the package `@millrace/cli`: `pnpm build` and whatever packs that package run it. */
import { join } from 'node:path'
import { bundleCommand, ROOT } from './bundle.mjs'

await bundleCommand(join(ROOT, 'packages/cli/program'))
