/** Chooses how the user logs in at the provider, and tells them what to do. */
import type { SignInOffer } from '../cluster/node-api.ts'
import { printable } from '../terminal/printable.ts'
import { browserCommands, openBrowser } from './browser.ts'
import { codeFlow } from './code-flow.ts'
import { deviceFlow, offersDeviceFlow } from './device-flow.ts'
import type { Login, ProviderTrust } from './login-file.ts'
import { ProviderClient } from './provider-client.ts'
import { providerUrl } from './provider-http.ts'

export type UserLogin = Pick<Login, 'provider' | 'tokens'>

export interface UserLoginOptions {
  readonly trust: ProviderTrust
  /** Whether to use the device flow. By default it is used if no browser can be opened. */
  readonly device: boolean | undefined
  /** Port for the provider's redirect. Defaults to the one in the cluster's redirect URI. */
  readonly port: number | undefined
  readonly signal: AbortSignal
  readonly note: (line: string) => void
}

/** @throws CliError if the login fails, or the abort reason of `signal` */
export async function logInUser(
  { issuer, clientId, scopes, redirectUri, parameters }: SignInOffer,
  { trust, device, port, signal, note }: UserLoginOptions,
): Promise<UserLogin> {
  providerUrl(issuer, trust)
  const client = await ProviderClient.discover({ issuer, clientId, resource: parameters?.resource }, trust, signal)
  const common = { scope: scopes.join(' '), parameters, signal }
  const showPage = async (page: URL): Promise<boolean> => {
    const advice = 'open the address yourself, or use --device'
    const isOpen = await openBrowser(browserCommands(), page, problem => note(`${problem}: ${advice}`))
    if (!isOpen && device === undefined && offersDeviceFlow(client)) {
      note('No browser can be opened here; --no-device shows an address for one on this machine.')
      return false
    }
    note(isOpen ? 'Log in with the browser that has opened, or open:' : 'To log in, open in a browser on this machine:')
    note(`  ${page.href}`)
    return true
  }
  const showCode = (page: URL, code: string): void => {
    note('To log in, open in a browser on any machine:')
    note(`  ${page.href}`)
    note(`and enter or confirm the code ${printable(code)}`)
  }
  const byBrowser =
    device === true ? undefined : await codeFlow(client, { ...common, redirectUri, port, show: showPage })
  const tokens = byBrowser ?? (await deviceFlow(client, { ...common, show: showCode, onProblem: note }))
  return { provider: client.provider, tokens }
}
