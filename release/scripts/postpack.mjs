/** Runs after the root package is packed, and undoes what `prepack.mjs` has changed in the checkout's pages. */
import { fileURLToPath } from 'node:url'
import { restoreSourceLinks } from './source-links.mjs'

restoreSourceLinks(fileURLToPath(new URL('../..', import.meta.url)))
