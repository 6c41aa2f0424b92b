/** `millrace login`: gets a token from the cluster's OpenID provider, stores it, and tests it against the cluster. */
import { variableText } from '@millrace/broker/text'
import { readMaterial } from '@millrace/credentials'
import { MillraceError } from '@millrace/record'
import { Command, Option } from 'commander'
import { clusterTarget } from '../../cluster/cluster-target.ts'
import { type SignInOffer, signInOffer } from '../../cluster/node-api.ts'
import { type AddressFlags, addAddressOptions, addressOf, jsonOption } from '../../options/common-options.ts'
import { stopSignal } from '../../process/stop-signal.ts'
import {
  canonicalUrl,
  loginFilesAt,
  loginFolder,
  type ProviderTrust,
  prepareLoginFile,
  removeLogin,
  writeLogin,
} from '../../sign-in/login-file.ts'
import { lockLogin } from '../../sign-in/login-lock.ts'
import { requireTls } from '../../sign-in/provider-http.ts'
import { claimsOf } from '../../sign-in/token-times.ts'
import type { UserLogin } from '../../sign-in/user-login.ts'
import { CliError, describeError, exitCodeOf, Interrupted } from '../../terminal/cli-error.ts'
import { EXIT } from '../../terminal/exit-code.ts'
import { formatDuration, parseCount, parseQuantity } from '../../terminal/quantities.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { printCaller } from './whoami.ts'

const TIMEOUT_MS = 600_000

interface LoginFlags extends AddressFlags {
  /** Whether to use the device flow. By default it is used if no browser can be opened. */
  readonly device?: boolean
  readonly port?: number
  readonly providerCa?: string
  readonly plaintext?: boolean
  readonly timeout: number
  readonly json?: boolean
}

export function loginCommand(terminal: Terminal): Command {
  const command = new Command('login')
    .description("log in with your company's account; the other commands then need no token")
    .option('--device', 'show a code to enter in a browser on any machine (default if no browser can be opened)')
    .option('--no-device', 'use a browser on this machine, even if you have to open it yourself')
    .addOption(
      new Option(
        '--port <PORT>',
        'port to which the provider sends the browser back (default: that of the cluster, or any)',
      ).argParser(text => parseCount(text, '--port', 1, 65_535)),
    )
    .addOption(
      new Option(
        '--provider-ca <FILE>',
        'certificate of the CA of the provider (default: that of --ca, and the CAs that Node.js trusts)',
      )
        .env('MILLRACE_PROVIDER_CA')
        .argParser(text => variableText(text)),
    )
    .option('--plaintext', 'accept a cluster or provider with http:// that is not on this machine')
    .addOption(
      new Option('--timeout <DURATION>', 'time allowed to complete the login')
        .argParser(text => parseQuantity(text, { kind: 'duration', min: 1, max: 86_400_000 }, '--timeout'))
        .default(TIMEOUT_MS, '10m'),
    )
    .addOption(jsonOption())
  return addAddressOptions(command).action((flags: LoginFlags) => login(terminal, flags))
}

async function login(terminal: Terminal, flags: LoginFlags): Promise<void> {
  if (flags.device === true && flags.port !== undefined)
    throw new CliError('--port is for a browser on this machine: leave out --device', EXIT.usage)
  const { urls, tls } = addressOf(flags)
  const address = tls === undefined ? {} : { tls }
  const folder = loginFolder()
  if (folder === undefined)
    throw new CliError('there is no home folder to keep a login in: set MILLRACE_LOGIN_DIR', EXIT.usage)
  const trust = { ca: providerCaOf(flags), plaintext: flags.plaintext === true }
  // Without TLS, a man in the middle could choose the provider and steal the token.
  for (const url of urls) requireTls('node', new URL(url), trust, EXIT.usage)
  const offer = await signInOffer(clusterTarget(urls, address))
  if (offer === undefined)
    throw new CliError('this cluster offers no login, since it has no auth.openid.clientId: use --token or --cert')
  // Fail on an unusable login folder before prompting the user.
  const file = await prepareLoginFile(folder, urls)
  const { provider, tokens } = await askUser(terminal, offer, trust, flags)
  if (claimsOf(tokens.accessToken) === undefined) {
    const remedy =
      'let it issue JWTs for this client, or name the cluster in auth.openid.scopes or auth.openid.parameters'
    throw new CliError(`the provider has issued an opaque access token, which no cluster can verify: ${remedy}`)
  }
  // Remove earlier logins for these addresses: each address has at most one.
  for (const earlier of loginFilesAt(folder, urls).filter(each => each !== file)) {
    await using _lock = await lockLogin(earlier)
    await removeLogin(earlier)
  }
  {
    await using _lock = await lockLogin(file)
    await writeLogin({ file, urls: urls.map(canonicalUrl), provider, tokens })
  }
  const cluster = clusterTarget(urls, { ...address, token: tokens.accessToken })
  await printCaller(terminal, cluster, flags.json === true).catch((error: unknown) => {
    const isRefusal = error instanceof MillraceError && ['UNAUTHENTICATED', 'PERMISSION_DENIED'].includes(error.code)
    const outcome = isRefusal ? 'the cluster refuses its token' : 'the cluster could not be asked'
    const message = `the provider has logged you in, but ${outcome}: ${describeError(error)}`
    throw new CliError(message, exitCodeOf(error), { cause: error })
  })
  if (tokens.refreshToken === undefined)
    terminal.note(
      'the login ends with this token, since the provider gave no refresh token; some give one for the scope offline_access (auth.openid.scopes)',
    )
  for (const name of ['MILLRACE_TOKEN', 'MILLRACE_CERT'])
    if (process.env[name]) terminal.note(`${name} is set, and commands use it instead of this login: unset it`)
}

async function askUser(
  terminal: Terminal,
  offer: SignInOffer,
  trust: ProviderTrust,
  flags: LoginFlags,
): Promise<UserLogin> {
  const { logInUser } = await import('../../sign-in/user-login.ts')
  using stop = stopSignal()
  const timeout = AbortSignal.timeout(flags.timeout)
  try {
    const signal = AbortSignal.any([stop.signal, timeout])
    const { device, port } = flags
    return await logInUser(offer, { trust, device, port, signal, note: line => terminal.note(line) })
  } catch (error) {
    if (stop.signal.aborted) throw new Interrupted()
    if (!timeout.aborted) throw error
    throw new CliError(`the login was not completed within ${formatDuration(flags.timeout)}: run millrace login again`)
  }
}

/** Reads the provider's CA as PEM for the stored login, so that later commands need neither the option nor the file. */
function providerCaOf({ providerCa, ca }: LoginFlags): string | undefined {
  const source = providerCa || ca
  try {
    return source ? readMaterial({ ca: source }, '--provider-').ca : undefined
  } catch (error) {
    throw new CliError(describeError(error), EXIT.usage, { cause: error })
  }
}
