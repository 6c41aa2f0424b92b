/** GET /v1/sign-in: a public route that tells the console and `millrace login` which OpenID provider to use. */
import { RouteError, sendJson } from '../http-error.ts'
import type { RouteCall } from '../route-call.ts'

/** @throws RouteError 404 if no provider has a `clientId` */
export function signInRoute({ context, response }: RouteCall): void {
  const signIn = context.providers?.signIn
  if (signIn === undefined)
    throw new RouteError(404, 'OpenID sign-in is not configured: it needs a clientId in the setting auth.openid')
  const { issuer, clientId, scopes, audience, redirectUri, parameters } = signIn
  sendJson(response, 200, { issuer, clientId, scopes, audience, redirectUri, parameters })
}
