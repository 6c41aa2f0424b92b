/**
 * Makes `dist` and `program` of the package `millrace` out of the sources. npm and pnpm run it before they pack the root.
 *
 *     node release/build.mjs [FOLDER]      FOLDER: where to, instead of the root
 */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { dts } from 'rolldown-plugin-dts'
import { bundle, bundleCommand, chunkName, ROOT, writeLicences } from './bundle.mjs'

const FOLDER = process.argv[2] ?? ROOT
const DIST = join(FOLDER, 'dist')
/** Of the user's own: Observables that meet theirs, and what finds files beside its code. */
const EXTERNAL = ['rxjs', 'lmdb', 'pino']
const TRACES = '@opentelemetry/api'
/**
 * Traces are for programs that have OpenTelemetry. The metrics need a part of it in any case, and so bring it along.
 *
 * @param {string} id
 * @param {string | undefined} importer
 */
const isExternal = (id, importer) =>
  EXTERNAL.includes(id) || (id === TRACES && !/[\\/]node_modules[\\/]/.test(importer ?? ''))
/** The oldest Node for each entry. @type {Readonly<Record<string, number>>} */
const NODE_MAJOR_MIN = { index: 22, opentelemetry: 22, broker: 24, testing: 24, raft: 24 }
const FOR_NODE = Object.keys(NODE_MAJOR_MIN)
/** CommonJS is for `require` where it cannot load ES modules: in Jest, and in Node before 22.12. */
const FORMATS = /** @type {const} */ ([
  { format: 'es', extension: 'js', load: 'import' },
  { format: 'cjs', extension: 'cjs', load: 'require' },
])

/** @param {readonly string[]} names */
const entries = names => Object.fromEntries(names.map(name => [name, join(ROOT, `release/${name}.ts`)]))

async function buildLibraries() {
  // An older Node can read them, and say that it is too old.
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
    )
    for (const major of new Set(Object.values(NODE_MAJOR_MIN)))
      writeFileSync(join(DIST, `node-${major}.${extension}`), guard(major))
  }
  await writeLicences(join(DIST, 'THIRD_PARTY_LICENSES.txt'), files)
}

/** Comes before everything that an older Node stumbles over. @param {number} major */
function guard(major) {
  return `const { node } = process.versions
if (Number.parseInt(node, 10) < ${major}) throw new Error(\`millrace needs Node.js ${major} or newer; this is \${node}\`)
`
}

async function buildTypes() {
  const logger = join(ROOT, 'release/logger.ts')
  const files = await bundle(
    {
      input: entries([...FOR_NODE, 'web']),
      platform: 'node',
      external: ['rxjs', TRACES],
      plugins: [
        // Its own types need those of Node.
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
    // A name that only the DOM library has.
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
