/**
 * Serves the console: the page at `/`, and what belongs to it below `/console/`. Neither needs an identity, since they hold
 * nothing secret: the calls of the page do.
 */
import { gunzipSync } from 'node:zlib'
import type { ConsoleFile } from '@millrace/console'
import { Permission } from '@millrace/proto'
import { header, type NodeRequest, type NodeResponse } from '../../../base/support/node-http.ts'
import { RouteError } from '../http-error.ts'
import type { RouteCall } from '../route-call.ts'
import { frontPage } from './front-page.ts'

/** Nothing but files of this node; no page may show this one in a frame. */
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

/** For browsers; the text for people with curl where the console is turned off. */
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

/** @throws RouteError */
export async function consoleFile({ context, id: name, request, response }: RouteCall): Promise<void> {
  const { files } = await consoleFiles()
  const file = files.get(name)
  if (file === undefined || !context.settings.console.enabled)
    throw new RouteError(404, `there is no file ${JSON.stringify(name)} of the console`)
  // The name changes with the content.
  send(request, response, file, { 'cache-control': 'public, max-age=31536000, immutable' })
}

/** Loaded with the first visit: most brokers in unit tests have none. */
async function consoleFiles(): ReturnType<typeof import('@millrace/console').consoleFiles> {
  return (await import('@millrace/console')).consoleFiles()
}

const UNPACKED = new WeakMap<Uint8Array, Uint8Array>()

/** Once for all calls: anybody may ask for these files, and need not take them. */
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
