/**
 * Serves the console's page at `/` and its assets under `/console/`. They hold no secrets and need no authentication;
 * the page's API calls do.
 */
import { gunzipSync } from 'node:zlib'
import type { ConsoleFile } from '@millrace/console'
import { Permission } from '@millrace/proto'
import { header, type NodeRequest, type NodeResponse } from '../../../base/support/node-http.ts'
import { RouteError } from '../http-error.ts'
import type { RouteCall } from '../route-call.ts'
import { frontPage } from './front-page.ts'

/** Content Security Policy: only this node's own files, and no framing by other pages. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ')

/** Serves the console to browsers, or the plain-text route list if the console is disabled. */
export async function consolePage(call: RouteCall): Promise<void> {
  const { access, context, request, response } = call
  if (!context.settings.console.enabled) {
    access.require(Permission.KNOWN)
    frontPage(call)
    return
  }
  const { page } = await consoleFiles()
  const connect = ["connect-src 'self'", ...(context.providers?.signIn?.origins ?? [])].join(' ')
  send(request, response, page, { 'content-security-policy': `${POLICY}; ${connect}`, 'cache-control': 'no-cache' })
}

/** @throws RouteError 404 for an unknown asset or a disabled console */
export async function consoleFile({ context, id: name, request, response }: RouteCall): Promise<void> {
  const { files } = await consoleFiles()
  const file = files.get(name)
  if (file === undefined || !context.settings.console.enabled)
    throw new RouteError(404, `there is no file ${JSON.stringify(name)} of the console`)
  // Assets can be cached indefinitely, because their names change with their content.
  send(request, response, file, { 'cache-control': 'public, max-age=31536000, immutable' })
}

/** Loads the console's files lazily, since most brokers in unit tests never serve them. */
async function consoleFiles(): ReturnType<typeof import('@millrace/console').consoleFiles> {
  return (await import('@millrace/console')).consoleFiles()
}

const UNPACKED = new WeakMap<Uint8Array, Uint8Array>()

/**
 * Decompresses an asset once and shares it, because unauthenticated callers could request many copies and never read
 * them.
 */
function unpacked(gzip: Uint8Array): Uint8Array {
  const bytes = UNPACKED.get(gzip) ?? gunzipSync(gzip)
  UNPACKED.set(gzip, bytes)
  return bytes
}

function send(
  request: NodeRequest,
  response: NodeResponse,
  { type, gzip }: ConsoleFile,
  headers: Readonly<Record<string, string>>,
): void {
  const takesGzip = /\bgzip\b/.test(header(request, 'accept-encoding') ?? '')
  const body = takesGzip ? gzip : unpacked(gzip)
  response.writeHead(200, {
    'content-type': type,
    'content-length': String(body.length),
    vary: 'accept-encoding',
    'x-content-type-options': 'nosniff',
    'referrer-policy': 'no-referrer',
    ...(takesGzip && { 'content-encoding': 'gzip' }),
    ...headers,
  })
  response.end(body)
}
