/**
 * Bundles sources of the workspace: the command for `@millrace/cli`, everything for `millrace`. JavaScript, because npm also
 * builds the package for people who install it from git, with the Node that they have.
 */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { rolldown } from 'rolldown'
import { consoleFiles, consoleModule } from './console.mjs'

export const ROOT = fileURLToPath(new URL('..', import.meta.url))

/**
 * Finds `@millrace/…` in the checkout. pnpm links these packages; npm, which installs only what the root's manifest names,
 * does not.
 *
 * @type {import('rolldown').Plugin}
 */
export const workspaceSources = {
  name: 'workspace-sources',
  resolveId: {
    order: 'pre',
    filter: { id: /^@millrace\// },
    handler(id, importer, options) {
      const [, name = '', ...path] = id.split('/')
      const folder = join(ROOT, 'packages', name)
      const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
      const source = join(folder, exports[['.', ...path].join('/')]['millrace-source'])
      // By the plugins behind this one, too: that of the types has its own names for sources.
      return this.resolve(source, importer, { ...options, skipSelf: true })
    },
  },
}

const CONSOLE = join(ROOT, 'packages/console/console-files.js')

/**
 * The console as it was built, in place of the module that builds it.
 *
 * @type {import('rolldown').Plugin}
 */
const builtConsole = {
  name: 'built-console',
  resolveId: { order: 'pre', filter: { id: /^@millrace\/console$/ }, handler: () => CONSOLE },
  load: { filter: { id: /[\\/]console-files\.js$/ }, handler: () => consoleModule() },
}

/**
 * Generated code has its protobuf descriptors in base64, which hides their repeated names from gzip. Browsers get them as text.
 *
 * @type {import('rolldown').Plugin}
 */
const textDescriptors = {
  name: 'text-descriptors',
  transform: {
    filter: { id: /_pb\.ts$/ },
    handler: code =>
      code.replace(/(?<=fileDesc\()"([\w+/=]+)"/, (_, base64) => {
        // Only ASCII, so that the character set of a page cannot change it.
        const text = JSON.stringify(atob(base64).replace(/[%\x7f-\xff]/g, encodeURIComponent))
        return `/*@__PURE__*/ btoa(/*@__PURE__*/ decodeURIComponent(${text}))`
      }),
  },
}

/**
 * Removes the WebSocket transport of connect-web. It serves only client-streaming calls, which the browser SDK never makes
 * and nodes do not accept over WebSocket.
 *
 * @type {import('rolldown').Plugin}
 */
const withoutWebSockets = {
  name: 'without-websockets',
  load: {
    filter: { id: /[\\/]connect-web[\\/].*[\\/]connect-websocket\.js$/ },
    handler: () => "export function webSocketStream() { throw new Error('browsers cannot stream requests') }",
  },
}

/**
 * Writes bundles into `dir`, and the licences of the packages in them beside it.
 *
 * @param {import('rolldown').InputOptions} input
 * @param {import('rolldown').OutputOptions & { dir: string }} output
 * @returns the files that were written
 */
export async function bundle(input, output) {
  const build = await rolldown({
    ...input,
    plugins: [
      builtConsole,
      workspaceSources,
      input.platform === 'browser' && [textDescriptors, withoutWebSockets],
      input.plugins,
    ],
    resolve: { conditionNames: ['millrace-source', input.platform === 'browser' ? 'browser' : 'node'] },
    // It finds nothing wrong, and times itself.
    checks: { pluginTimings: false },
    onLog(level, log, show) {
      // The bundle would lack a package, and nobody would notice before it runs.
      if (log.code === 'UNRESOLVED_IMPORT') throw new Error(log.message)
      show(level, log)
    },
  })
  const { output: files } = await build.write({ minifyInternalExports: false, ...output })
  await build.close()
  return files
}

/**
 * What the licences of the packages in a bundle ask for: their texts beside it.
 *
 * @param {string} file
 * @param {readonly (import('rolldown').OutputChunk | import('rolldown').OutputAsset)[]} files
 */
export async function writeLicences(file, files) {
  const ofChunks = files.flatMap(each => (each.type === 'chunk' ? each.moduleIds : []))
  const modules = [...ofChunks, ...(await consoleFiles()).moduleIds]
  const folders = modules.flatMap(id => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(withSlashes(id)) ?? [])
  const texts = [...new Set(folders)].map(folder => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
    const found = readdirSync(folder).find(entry => /^licen[cs]e/i.test(entry))
    const text = found && readFileSync(join(folder, found), 'utf8').trim()
    return `${name} ${version} (${license ?? 'no licence named'})\n\n${text ?? 'The package holds no text of it.'}\n`
  })
  writeFileSync(file, [...new Set(texts)].sort().join(`\n${'-'.repeat(80)}\n\n`))
}

/**
 * The name under which stack traces show a file that several entries share: that of a module, or of its package where the
 * module has none of its own.
 *
 * @type {(chunk: { name: string, moduleIds: string[] }) => string}
 */
export function chunkName({ name, moduleIds }) {
  const inPackage = /^.*\/(?:packages|node_modules)\/(?:@[^/]+\/)?([^/]+)/.exec(withSlashes(moduleIds.at(-1) ?? ''))
  return `shared/${/^(dist|src|index)$/.test(name) ? (inPackage?.[1] ?? '[name]') : '[name]'}.js`
}

/** On Windows the ids of modules have backslashes. @param {string} id */
function withSlashes(id) {
  return id.replaceAll('\\', '/')
}

/** Modules of the command that are started by their names: processes and worker threads. */
const PROGRAMS = [
  'main',
  'process/fold-thread',
  'process/lifeline-thread',
  'tour/consumer-process',
  'tour/producer-process',
]

/**
 * The `millrace` command as a few files instead of nearly a thousand, since finding and reading those is half of the time in
 * which a node starts: docs/decisions/0016-the-command-is-bundled.md.
 *
 * @param {string} dir
 */
export async function bundleCommand(dir) {
  rmSync(dir, { recursive: true, force: true })
  const files = await bundle(
    {
      input: Object.fromEntries(PROGRAMS.map(module => [module, join(ROOT, `packages/cli/src/${module}.ts`)])),
      platform: 'node',
      // They find files of their own beside their code: a native module, the code of a worker thread.
      external: ['lmdb', 'pino'],
      transform: { target: 'es2024' },
    },
    {
      dir,
      entryFileNames: '[name].js',
      // One folder below, as in the sources: what is found relative to a module stays where it was.
      chunkFileNames: chunkName,
    },
  )
  await writeLicences(join(dir, 'THIRD_PARTY_LICENSES.txt'), files)
}
