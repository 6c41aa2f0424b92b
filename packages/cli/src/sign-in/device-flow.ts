/** Login with a browser on any machine: the user enters a code there, and the command polls for the result (RFC 8628). */
import { sleep } from '@millrace/record/real-timers'
import * as oauth from 'oauth4webapi'
import { CliError } from '../terminal/cli-error.ts'
import type { Tokens } from './login-file.ts'
import { explained, newProofKey, type ProviderClient, ProviderRefusal } from './provider-client.ts'
import { ProviderUnavailable, providerUrl } from './provider-http.ts'

/** The default polling interval, and the increment after a `slow_down` response. */
const PAUSE_MS = 5_000
const WHAT = 'a login with a code'

export interface DeviceFlowOptions {
  readonly scope: string
  /** Additional parameters of the authorization request. */
  readonly parameters?: Readonly<Record<string, string>> | undefined
  readonly signal: AbortSignal
  readonly show: (page: URL, code: string) => void
  /** Called for each transient failure while polling the OpenID provider; polling continues. */
  readonly onProblem: (problem: string) => void
  /** Sleeps between polls. Tests replace it. */
  readonly pause?: (ms: number, signal: AbortSignal) => Promise<void>
}

export function offersDeviceFlow({ server }: ProviderClient): boolean {
  return server.device_authorization_endpoint !== undefined
}

/** @throws CliError if the login fails, or the abort reason of `signal` */
export async function deviceFlow(
  provider: ProviderClient,
  { scope, parameters, signal, show, onProblem, pause = sleep }: DeviceFlowOptions,
): Promise<Tokens> {
  const { server, client, options } = provider
  if (!offersDeviceFlow(provider))
    throw new CliError(`the provider ${server.issuer} does not offer ${WHAT}: leave out --device`)
  // PKCE is not part of the device flow, but some providers demand it. The others must ignore unknown parameters.
  const { challenge, verifier } = await newProofKey()
  const device = await explained(WHAT, async () => {
    const response = await oauth.deviceAuthorizationRequest(
      server,
      client,
      oauth.None(),
      { ...parameters, scope, ...challenge },
      options,
    )
    return await oauth.processDeviceAuthorizationResponse(server, client, response)
  }).catch((error: unknown) => {
    if (!(error instanceof ProviderRefusal && error.reason === 'unauthorized_client')) throw error
    throw new CliError(`${error.message}; --no-device uses a browser on this machine`)
  })
  show(providerUrl(device.verification_uri_complete ?? device.verification_uri, provider.provider), device.user_code)
  const withVerifier = provider.tokenOptions({ code_verifier: verifier })
  let pauseMs = device.interval === undefined ? PAUSE_MS : device.interval * 1000
  for (;;) {
    await pause(pauseMs, signal)
    signal.throwIfAborted()
    try {
      return await provider.tokens('the login', () =>
        oauth.deviceCodeGrantRequest(server, client, oauth.None(), device.device_code, withVerifier),
      )
    } catch (error) {
      signal.throwIfAborted()
      const reason = error instanceof ProviderRefusal ? error.reason : undefined
      if (reason === 'expired_token') throw new CliError('the code has expired: run millrace login again')
      if (error instanceof ProviderUnavailable) onProblem(error.message)
      if (error instanceof ProviderUnavailable || reason === 'slow_down') pauseMs += PAUSE_MS
      else if (reason !== 'authorization_pending') throw error
    }
  }
}
