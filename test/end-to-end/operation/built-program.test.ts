// @module-tag turbofan
/** The output of `pnpm build`, run as in a published package. */
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { BUILD_NAME } from '@millrace/broker/version'
import { describe, expect, it } from 'vitest'
import { temporaryFolder } from '../base/testkit.ts'

const CHECKOUT = join(import.meta.dirname, '../../..')
const PACKAGE = join(CHECKOUT, 'packages/cli')

/** Runs a command and returns its output. */
async function run(file: string, args: readonly string[], cwd = CHECKOUT): Promise<string> {
  const { stdout } = await promisify(execFile)(file, args, { cwd })
  return stdout
}

describe('the built program', () => {
  const { bin, files } = JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8'))
  const main = join(PACKAGE, bin.millrace)

  it('is what the package publishes', () => {
    expect(readFileSync(main, 'utf8')).toMatch(/^#!\/usr\/bin\/env node\n/)
    expect(files).toContain('program')
    expect(readFileSync(join(PACKAGE, 'program/THIRD_PARTY_LICENSES.txt'), 'utf8')).toContain('@grpc/grpc-js')
  })

  it('prints its version and commit', async () => {
    expect((await run(process.execPath, [main, '--version'])).trim()).toBe(BUILD_NAME)
  })

  it('names the Node version that it needs, also on a Node that is too old to load it', async () => {
    const pretend = `data:text/javascript,${encodeURIComponent(`
      import { registerHooks } from 'node:module'
      Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '20.20.2' } })
      const load = (url, context, next) => {
        const loaded = next(url, context)
        if (/from ["']node:module["']/.test(String(loaded.source))) throw new SyntaxError('no such export')
        return loaded
      }
      registerHooks({ load })`)}`
    const result = await promisify(execFile)(process.execPath, ['--import', pretend, main, 'dev']).catch(
      (error: { code: number; stderr: string }) => error,
    )
    expect(result).toMatchObject({
      code: 1,
      stderr: `millrace: needs Node.js 24 or newer; this is 20.20.2, ${process.execPath}\n`,
    })
  })

  it('runs a cluster, kills a node and loses no record', async () => {
    using folder = temporaryFolder('built')
    const input = resolve(CHECKOUT, process.env.TOUR_INPUT ?? 'pnpm-lock.yaml')
    const args = ['tour', '--input', input, '--lines', '20000', '--json', '--dir', folder.path]
    expect(JSON.parse(await run(process.execPath, [main, ...args], folder.path))).toMatchObject({ ok: true })
  })

  it('loads a few bundled files instead of hundreds of source files', async () => {
    using folder = temporaryFolder('built')
    const list = `
      import { registerHooks } from 'node:module'
      const files = new Set()
      registerHooks({ load: (url, context, next) => (url.startsWith('file:') && files.add(url), next(url, context)) })
      process.on('exit', () => process.stdout.write(JSON.stringify([...files])))`
    const hooks = `data:text/javascript,${encodeURIComponent(list)}`
    const file = join(folder.path, 'millrace.json')
    writeFileSync(file, JSON.stringify({ node: 1, dataDir: join(folder.path, 'none') }))
    const result = await promisify(execFile)(process.execPath, [
      '--import',
      hooks,
      main,
      'serve',
      '--config',
      file,
    ]).catch((error: { stdout: string; stderr: string }) => error)
    // It fails because the folder is missing, after it has loaded everything.
    expect(result.stderr).toContain('is missing')
    const loaded: string[] = JSON.parse(result.stdout)
    expect(loaded).toContainEqual(expect.stringContaining('/program/main.js'))
    expect(loaded.filter(url => /\/packages\/(?!cli\/program\/)[^/]+\/(src|dist)\//.test(url))).toEqual([])
    expect(loaded.length).toBeLessThan(200)
  })
})
