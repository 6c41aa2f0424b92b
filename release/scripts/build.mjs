/**
 * Builds `dist` and `program` of the `millrace` package. npm and pnpm run it before they pack the repository root.
 *
 *     node release/scripts/build.mjs [FOLDER]      FOLDER: output folder (default: the root)
 */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { dts } from 'rolldown-plugin-dts'
import { bundle, bundleCommand, chunkName, ROOT, writeLicences } from './bundle.mjs'

const FOLDER = process.argv[2] ?? ROOT
const DIST = join(FOLDER, 'dist')
/** Unbundled packages: rxjs and the AI SDK are the application's, and lmdb and pino load files next to their code. */
const EXTERNAL = ['rxjs', 'ai', 'lmdb', 'pino']
const TRACES = '@opentelemetry/api'
/**
 * Tracing uses the application's OpenTelemetry API. The metrics library always needs that API, so its copy is bundled.
 *
 * @param {string} id
 * @param {string | undefined} importer
 */
const isExternal = (id, importer) =>
  EXTERNAL.includes(id) || (id === TRACES && !/[\\/]node_modules[\\/]/.test(importer ?? ''))
/**
 * Minimum Node version of each entry point.
 *
 * @type {Readonly<Record<string, number>>}
 */
const NODE_MAJOR_MIN = { index: 22, opentelemetry: 22, v8: 22, broker: 24, testing: 24, raft: 24 }
const FOR_NODE = Object.keys(NODE_MAJOR_MIN)
/** The CommonJS build serves runtimes whose `require` cannot load ES modules: Jest, and Node before 22.12. */
const FORMATS = /** @type {const} */ ([
  { format: 'es', extension: 'js', load: 'import' },
  { format: 'cjs', extension: 'cjs', load: 'require' },
])

/** @param {readonly string[]} names */
const entries = names => Object.fromEntries(names.map(name => [name, join(ROOT, `release/entries/${name}.ts`)]))

async function buildLibraries() {
  // Target older syntax, so that an unsupported Node can parse the bundles and reach the version check.
  const transform = { target: 'es2022' }
  const files = []
  for (const { format, extension, load } of FORMATS) {
    /** @param {{ name: string, isEntry: boolean }} chunk */
    const banner = ({ name, isEntry }) => {
      const major = isEntry && NODE_MAJOR_MIN[name]
      if (!major) return ''
      return load === 'import' ? `import './node-${major}.js'` : `require('./node-${major}.cjs')`
    }
    /** @type {import('rolldown').OutputOptions & { dir: string }} */
    const output = {
      dir: DIST,
      format,
      entryFileNames: `[name].${extension}`,
      chunkFileNames: chunk => chunkName(chunk).replace(/js$/, extension),
      banner,
    }
    const common = { external: isExternal, transform }
    files.push(
      ...(await bundle({ ...common, input: entries(FOR_NODE), platform: 'node' }, output)),
      ...(await bundle({ ...common, input: entries(['web']), platform: 'browser' }, output)),
      // A bundle of its own shares no chunk with `web`, which therefore stays one file.
      ...(await bundle({ ...common, input: entries(['ai']), platform: 'browser' }, output)),
    )
    for (const major of new Set(Object.values(NODE_MAJOR_MIN)))
      writeFileSync(join(DIST, `node-${major}.${extension}`), guard(major))
  }
  await writeLicences(join(DIST, 'THIRD_PARTY_LICENSES.txt'), files)
}

/**
 * Returns the source of the Node version check, which runs before any other code.
 * @param {number} major
 */
function guard(major) {
  return `const { node } = process.versions
if (Number.parseInt(node, 10) < ${major}) throw new Error(\`millrace needs Node.js ${major} or newer; this is \${node}\`)
`
}

async function buildTypes() {
  const logger = join(ROOT, 'release/scripts/logger.ts')
  const files = await bundle(
    {
      input: entries([...FOR_NODE, 'web', 'ai']),
      platform: 'node',
      external: ['rxjs', 'ai', TRACES],
      plugins: [
        // Replace pino's types, which depend on Node's.
        {
          name: 'logger',
          resolveId: {
            order: 'pre',
            handler(id, importer, options) {
              return id === 'pino' ? this.resolve(logger, importer, { ...options, skipSelf: true }) : null
            },
          },
        },
        dts({ oxc: true, emitDtsOnly: true, tsconfig: false }),
      ],
    },
    { dir: DIST, chunkFileNames: 'shared/[name].js', banner: '/// <reference lib="esnext.disposable" />' },
  )
  for (const { fileName, ...file } of files) {
    if (file.type !== 'chunk') continue
    // Declare `HeadersInit`, which otherwise exists only in TypeScript's DOM library.
    const headersInit = 'type HeadersInit = ConstructorParameters<typeof Headers>[0];\n'
    const code = /\bHeadersInit\b/.test(file.code) ? `${file.code}${headersInit}` : file.code
    writeFileSync(join(DIST, fileName), code)
    const forRequire = code.replaceAll(/(['"]\.{1,2}\/[^'"\n]+)\.js(?=['"])/g, '$1.cjs')
    writeFileSync(join(DIST, fileName.replace(/ts$/, 'cts')), forRequire)
  }
}

rmSync(DIST, { recursive: true, force: true })
await buildLibraries()
await buildTypes()
await bundleCommand(join(FOLDER, 'program'))
