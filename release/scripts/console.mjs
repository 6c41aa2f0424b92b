/**
 * Builds the web console from packages/console. Published packages embed the result in a JavaScript module, so that no
 * asset files have to be located at run time.
 */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { rolldown } from 'rolldown'

const SOURCE = fileURLToPath(new URL('../../packages/console/src', import.meta.url))
/** @type {Readonly<Record<string, string>>} */
const TYPES = {
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.html': 'text/html; charset=utf-8',
}

/** @type {Promise<BuiltConsole> | undefined} */
let built

/**
 * @typedef {import('../../packages/console/files.d.ts').ConsoleFiles & { moduleIds: readonly string[] }} BuiltConsole
 * @returns {Promise<BuiltConsole>}
 */
export function consoleFiles() {
  built ??= buildConsole().catch(error => {
    built = undefined
    throw error
  })
  return built
}

/** @returns {Promise<BuiltConsole>} */
async function buildConsole() {
  const bundle = await rolldown({
    input: join(SOURCE, 'main.tsx'),
    platform: 'browser',
    // An install from git by npm does not link the workspace's packages.
    resolve: { conditionNames: ['browser'], alias: { '@millrace/proto': join(SOURCE, '../../proto/src') } },
    tsconfig: join(SOURCE, '../tsconfig.json'),
    transform: { target: 'es2022' },
    checks: { pluginTimings: false },
  })
  const { output } = await bundle.generate({ format: 'es', minify: true })
  await bundle.close()
  const [script] = output
  const style = readFileSync(join(SOURCE, 'style.css'), 'utf8').replaceAll(/\/\*.*?\*\/|^\s+/gm, '')
  const files = new Map()
  /** @param {string} name @param {string} text */
  const add = (name, text) => {
    const extension = extname(name)
    const hash = createHash('sha256').update(text).digest('hex').slice(0, 10)
    const hashed = `${name.slice(0, -extension.length)}-${hash}${extension}`
    files.set(hashed, fileOf(extension, text))
    return `console/${hashed}`
  }
  const page = readFileSync(join(SOURCE, 'index.html'), 'utf8')
    .replace('main.tsx', add('main.js', script.code))
    .replace('style.css', add('style.css', style))
    .replace('icon.svg', add('icon.svg', readFileSync(join(SOURCE, 'icon.svg'), 'utf8')))
  return { page: fileOf('.html', page), files, moduleIds: script.moduleIds }
}

/** @param {string} extension @param {string} text */
function fileOf(extension, text) {
  return { type: TYPES[extension] ?? '', gzip: gzipSync(text, { level: 9 }) }
}

/** Returns the source of a module whose `consoleFiles` returns the prebuilt console. */
export async function consoleModule() {
  const { page, files } = await consoleFiles()
  /** @param {{ type: string, gzip: Uint8Array }} file */
  const text = ({ type, gzip }) => JSON.stringify([type, Buffer.from(gzip).toString('base64')])
  const entries = Array.from(files, ([name, file]) => `[${JSON.stringify(name)}, ${text(file)}]`)
  return `const open = ([type, gzip]) => ({ type, gzip: Buffer.from(gzip, 'base64') })
const page = ${text(page)}
const files = [${entries.join(', ')}]
export const consoleFiles = async () =>
  ({ page: open(page), files: new Map(files.map(([name, file]) => [name, open(file)])) })
`
}
