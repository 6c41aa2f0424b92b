/** Bundles the `millrace` command of `@millrace/cli`. Runs in `pnpm build` and when that package is packed. */
import { join } from 'node:path'
import { bundleCommand, ROOT } from './bundle.mjs'

await bundleCommand(join(ROOT, 'packages/cli/program'))
