/**
 * Bundles the workspace's sources: the command for `@millrace/cli`, and everything for `millrace`. Written in
 * JavaScript because an install from git runs it with the user's own Node version.
 */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { rolldown } from 'rolldown'
import { COMMIT } from '../../packages/broker/commit.mjs'
import { consoleFiles, consoleModule } from './console.mjs'

export const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/**
 * Resolves `@millrace/…` to the checkout's sources. pnpm links these packages, but npm installs only the root
 * manifest's dependencies.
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
      // Let later plugins resolve the source too, because the dts plugin maps sources to its own ids.
      return this.resolve(source, importer, { ...options, skipSelf: true })
    },
  },
}

const CONSOLE = join(ROOT, 'packages/console/console-files.js')

/**
 * Replaces the module that builds the web console with the prebuilt console.
 *
 * @type {import('rolldown').Plugin}
 */
const builtConsole = {
  name: 'built-console',
  resolveId: { order: 'pre', filter: { id: /^@millrace\/console$/ }, handler: () => CONSOLE },
  load: { filter: { id: /[\\/]console-files\.js$/ }, handler: () => consoleModule() },
}

/**
 * Replaces the module that finds the commit with its result.
 *
 * @type {import('rolldown').Plugin}
 */
const builtCommit = {
  name: 'built-commit',
  load: { filter: { id: /[\\/]broker[\\/]commit\.mjs$/ }, handler: () => `export const COMMIT = '${COMMIT}'` },
}

/**
 * Converts base64 protobuf descriptors to text in browser bundles, so that gzip can compress their repeated names.
 *
 * @type {import('rolldown').Plugin}
 */
const textDescriptors = {
  name: 'text-descriptors',
  transform: {
    filter: { id: /_pb\.[jt]s$/ },
    handler: code =>
      code.replace(/(?<=fileDesc\()"([\w+/=]+)"/, (_, base64) => {
        // Escape non-ASCII bytes, so that the page's character set cannot corrupt the descriptor.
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
 * Removes protobuf's JSON encoder. Connect imports it for JSON calls, but the browser SDK sends only binary messages.
 *
 * @type {import('rolldown').Plugin}
 */
const withoutJsonEncoder = {
  name: 'without-json-encoder',
  load: {
    filter: { id: /[\\/]@bufbuild[\\/]protobuf[\\/].*[\\/]to-json\.js$/ },
    handler: () =>
      "function toJson() { throw new Error('browsers send binary messages') }\nexport { toJson, toJson as toJsonString, toJson as enumToJson }",
  },
}

/**
 * Removes Connect's encoding of calls as GET requests, which the browser SDK does not enable.
 *
 * @type {import('rolldown').Plugin}
 */
const withoutGetRequests = {
  name: 'without-get-requests',
  load: {
    filter: { id: /[\\/]protocol-connect[\\/]get-request\.js$/ },
    handler: () => "export function transformConnectPostToGetRequest() { throw new Error('calls are POST requests') }",
  },
}

/**
 * Writes bundles into `output.dir`.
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
      builtCommit,
      workspaceSources,
      input.platform === 'browser' && [textDescriptors, withoutWebSockets, withoutJsonEncoder, withoutGetRequests],
      input.plugins,
    ],
    resolve: { conditionNames: ['millrace-source', input.platform === 'browser' ? 'browser' : 'node'] },
    // Rolldown's plugin timing warnings are only noise here.
    checks: { pluginTimings: false },
    onLog(level, log, show) {
      // Fail the build on an unresolved import, which would otherwise surface only at run time.
      if (log.code === 'UNRESOLVED_IMPORT') throw new Error(log.message)
      show(level, log)
    },
  })
  const { output: files } = await build.write({ minifyInternalExports: false, ...output })
  await build.close()
  return files
}

/**
 * Writes the licence texts of all bundled packages, as those licences require.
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
    return `${name} ${version} (${license ?? 'no licence named'})\n\n${text ?? 'The package includes no licence text.'}\n`
  })
  writeFileSync(file, [...new Set(texts)].sort().join(`\n${'-'.repeat(80)}\n\n`))
}

/**
 * Names a shared chunk for readable stack traces: after its module, or after its package if the module's name is
 * generic.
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

/** The command's entry points, which are started by file name as processes or worker threads. */
const PROGRAMS = [
  'main',
  'process/fold-thread',
  'process/lifeline-thread',
  'tour/consumer-process',
  'tour/producer-process',
]

/**
 * Bundles the `millrace` command into a few files. Loading nearly a thousand separate modules would take half of a
 * node's startup time (docs/decisions/0016-the-command-is-bundled.md).
 *
 * @param {string} dir
 */
export async function bundleCommand(dir) {
  rmSync(dir, { recursive: true, force: true })
  const files = await bundle(
    {
      input: Object.fromEntries(PROGRAMS.map(module => [module, join(ROOT, `packages/cli/src/${module}.ts`)])),
      platform: 'node',
      // lmdb and pino load files next to their own code: a native module and a worker script.
      external: ['lmdb', 'pino'],
      transform: { target: 'es2024' },
    },
    {
      dir,
      entryFileNames: '[name].js',
      // Shared chunks are one folder deep, like the sources, so that module-relative paths still resolve.
      chunkFileNames: chunkName,
    },
  )
  await writeLicences(join(dir, 'THIRD_PARTY_LICENSES.txt'), files)
}
