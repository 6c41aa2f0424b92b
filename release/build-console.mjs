/** Makes the file of the package `@millrace/console`: whatever packs that package runs it. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './bundle.mjs'
import { consoleModule } from './console.mjs'

const folder = join(ROOT, 'packages/console/dist')
mkdirSync(folder, { recursive: true })
writeFileSync(join(folder, 'files.js'), await consoleModule())
