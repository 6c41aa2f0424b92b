/** In a checkout, the first visit builds the page. Packages hold it as it was built: see release/scripts/console.mjs. */
export { consoleFiles } from '../../release/scripts/console.mjs'
