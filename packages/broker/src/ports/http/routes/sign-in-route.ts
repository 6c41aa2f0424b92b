/** GET /v1/sign-in: tells the console and `millrace login` where people sign in. They have no identity yet. */
import { RouteError, sendJson } from '../http-error.ts'
import type { RouteCall } from '../route-call.ts'

/** @throws RouteError */
export function signInRoute({ context, response }: RouteCall): void {
  const signIn = context.providers?.signIn
  if (signIn === undefined)
    throw new RouteError(
      404,
      'people do not sign in at a provider here: that takes a clientId in the setting auth.openid',
    )
  const { issuer, clientId, scopes, audience, redirectUri, parameters } = signIn
  sendJson(response, 200, { issuer, clientId, scopes, audience, redirectUri, parameters })
}
