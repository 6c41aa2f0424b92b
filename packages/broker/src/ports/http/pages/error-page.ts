/** HTML error pages for requests from a browser's address bar. */
import { ERRORS, type MillraceError } from '@millrace/record'
import { shownText } from '../../../base/support/connect-error.ts'
import { header, type NodeRequest, type NodeResponse } from '../../../base/support/node-http.ts'
import { accepts } from '../records/event-stream.ts'

/** Whether the request is a browser navigation. */
export function isNavigation(request: NodeRequest): boolean {
  return request.method === 'GET' && accepts(header(request, 'accept'), 'text/html')
}

/** @param againSeconds delay after which the browser reloads the page; default: no reload */
export function sendErrorPage(
  response: NodeResponse,
  error: MillraceError,
  headers: Readonly<Record<string, string>> = {},
  againSeconds?: number,
): void {
  const { code } = error
  const { message } = shownText(error)
  const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
<title>Millrace</title>
<h1>Millrace</h1>
<p>${escaped(message)}</p>
<p><small>${code}</small></p>
</html>
`
  response.writeHead(ERRORS[code].status, {
    'content-type': 'text/html; charset=utf-8',
    'content-length': String(Buffer.byteLength(page)),
    'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    ...(againSeconds !== undefined && { refresh: String(againSeconds) }),
    ...headers,
  })
  response.end(page)
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
}
