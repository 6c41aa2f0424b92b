/**
 * Checks the `millrace` package as it would be published: builds and packs it in a temporary folder, runs the package
 * linters, and measures the browser bundles.
 */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { gzipSync } from 'node:zlib'
import { rolldown } from 'rolldown'
import { parse } from 'yaml'
import { ROOT } from './bundle.mjs'
import { consoleFiles } from './console.mjs'
import { packMillrace } from './pack.ts'

const BROWSER_KIB_MAX = 120
/** Gzipped size limit of the web console, including all its assets. */
const CONSOLE_KB_MAX = 100

interface Manifest {
  readonly dependencies: Readonly<Record<string, string>>
  readonly devDependencies: Readonly<Record<string, string>>
}

/** @returns a description of the package's problems, or undefined if there are none */
export async function packageProblems(): Promise<string | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'millrace-package-'))
  try {
    const tarball = await packMillrace(folder)
    await run('publint', 'run', tarball, '--strict')
    await run('attw', tarball, '--format', 'ascii')
    const kib = (await browserBytes(join(folder, 'dist/web.js'))) / 1024
    process.stdout.write(`millrace/web: ${kib.toFixed(1)} KiB minified and gzipped, without rxjs\n`)
    const wrong = [...otherVersions()]
    const kb = (await consoleBytes()) / 1_000
    process.stdout.write(`the console: ${kb.toFixed(1)} KB gzipped\n`)
    if (kb > CONSOLE_KB_MAX) wrong.push(`the console is above ${CONSOLE_KB_MAX} KB`)
    if (kib > BROWSER_KIB_MAX) wrong.push(`millrace/web is above ${BROWSER_KIB_MAX} KiB`)
    return wrong.length === 0 ? undefined : wrong.join('\n')
  } catch (error) {
    const { message, stdout = '', stderr = '' } = error as Error & { stdout?: string; stderr?: string }
    return `${message}\n${stdout}${stderr}`
  } finally {
    rmSync(folder, { recursive: true })
  }
}

async function run(file: string, ...args: readonly string[]): Promise<void> {
  await promisify(execFile)(file, args, { maxBuffer: 64 << 20 })
}

async function browserBytes(module: string): Promise<number> {
  const build = await rolldown({ input: module, platform: 'browser', external: ['rxjs'] })
  const { output } = await build.generate({ minify: true })
  await build.close()
  return gzipSync(output[0].code).length
}

async function consoleBytes(): Promise<number> {
  const { page, files } = await consoleFiles()
  return [page, ...files.values()].reduce((sum, { gzip }) => sum + gzip.length, 0)
}

/**
 * Finds versions in the root manifest that differ from pnpm's catalog. The manifest repeats them because npm cannot
 * read the catalog.
 */
function otherVersions(): string[] {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Manifest
  const { catalog } = parse(readFileSync(join(ROOT, 'pnpm-workspace.yaml'), 'utf8')) as {
    catalog: Readonly<Record<string, string>>
  }
  return (
    Object.entries({ ...dependencies, ...devDependencies })
      // Skip version ranges, which deliberately allow users to have an older version.
      .filter(([name, version]) => !version.startsWith('^') && catalog[name] !== version)
      .map(([name, version]) => `package.json has ${name} ${version}, pnpm-workspace.yaml ${catalog[name]}`)
  )
}
