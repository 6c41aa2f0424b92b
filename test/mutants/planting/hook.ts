/** Node imports this module first in each process and thread that has a defect. It edits the files as they are loaded. */
import { registerHooks } from 'node:module'
import { fileURLToPath } from 'node:url'
import { plantedSource } from './planted-source.ts'

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    const source = url.startsWith('file:') ? plantedSource(loaded.source, fileURLToPath(url)) : undefined
    return source === undefined ? loaded : { ...loaded, source }
  },
})
