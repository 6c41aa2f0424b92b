/** In a checkout, the first visit builds the page. Packages hold it as it was built: see release/console.mjs. */
export { consoleFiles } from '../../release/console.mjs'
