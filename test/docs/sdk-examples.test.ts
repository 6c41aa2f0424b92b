/** Compiles and runs the examples of the SDK reference, each against a broker of its own. */
import { spawnSync } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { openScope } from './sdk-example-scope.ts'

const ROOT = join(import.meta.dirname, '../..')

const IMPORTS = `
import { connect, json, signStreamToken } from 'millrace'
import { createChats } from 'millrace/ai'
import { openTelemetry } from 'millrace/opentelemetry'
import { startBroker } from 'millrace/testing'
import { type Order, openScope } from '../sdk-example-scope.ts'
`

function inScope(example: string, names: readonly string[]): string {
  return `{
    await using scope = await openScope()
    const { ${names} } = scope.names
    ;{\n${example.replace("'http://127.0.0.1:7070'", 'scope.url')}}
    ${example.includes('.run(') ? 'await scope.handled' : ''}
  }\n`
}

it('the examples of the SDK reference compile, and run to their end', { tags: ['slow'] }, async () => {
  await using scope = await openScope()
  const examples = globSync(join(ROOT, 'docs/reference/sdk/*.md'))
    .flatMap(page => [...readFileSync(page, 'utf8').matchAll(/^```ts\n(.*?)^```$/gms)])
    .map(([, code]) => inScope(code!, Object.keys(scope.names)))
  expect(examples.length).toBeGreaterThan(20)
  // Inside the workspace, where its packages can be imported.
  const cwd = mkdtempSync(join(import.meta.dirname, '.snippet-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  writeFileSync(join(cwd, 'examples.ts'), IMPORTS + examples.join(''))
  writeFileSync(
    join(cwd, 'tsconfig.json'),
    JSON.stringify({ extends: '../../tsconfig.json', include: ['examples.ts'] }),
  )
  for (const args of [
    [join(ROOT, 'test/node_modules/typescript/bin/tsc'), '--pretty'],
    ['--conditions=millrace-source', 'examples.ts'],
  ]) {
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8', timeout: 100_000 })
    expect(status, stdout + stderr).toBe(0)
  }
})
