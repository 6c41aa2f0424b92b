/** The files of the page. Its script is bundled when the server starts, so there is no step for building. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { build } from 'rolldown'

export type PageFiles = ReadonlyMap<string, { readonly type: string; readonly text: string }>

const FOLDER = join(import.meta.dirname, '../page')

/** @returns the files by their paths in URLs */
export async function loadPageFiles(): Promise<PageFiles> {
  // The directive 'use client' of React libraries means nothing in a bundle for browsers.
  const checks = { moduleLevelDirective: false }
  const { output } = await build({ input: join(FOLDER, 'main.tsx'), platform: 'browser', write: false, checks })
  return new Map([
    ['/', { type: 'text/html; charset=utf-8', text: await readFile(join(FOLDER, 'index.html'), 'utf8') }],
    ['/style.css', { type: 'text/css; charset=utf-8', text: await readFile(join(FOLDER, 'style.css'), 'utf8') }],
    ['/main.js', { type: 'text/javascript; charset=utf-8', text: output[0].code }],
  ])
}
