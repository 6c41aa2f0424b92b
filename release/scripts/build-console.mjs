/** Builds `dist/files.js` of `@millrace/console`. Runs when that package is packed. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './bundle.mjs'
import { consoleModule } from './console.mjs'

const folder = join(ROOT, 'packages/console/dist')
mkdirSync(folder, { recursive: true })
writeFileSync(join(folder, 'files.js'), await consoleModule())
