/** `millrace logout`: removes a login from this machine, and revokes it at its provider. */
import { Command } from 'commander'
import { type AddressFlags, addAddressOptions, addressOf } from '../../options/common-options.ts'
import { type Login, loginFilesAt, loginFolder, readLogin, removeLogin } from '../../sign-in/login-file.ts'
import { lockLogin } from '../../sign-in/login-lock.ts'
import { CliError, describeError } from '../../terminal/cli-error.ts'
import type { Terminal } from '../../terminal/terminal.ts'

export function logoutCommand(terminal: Terminal): Command {
  const command = new Command('logout').description(
    'remove your login from this machine, and revoke it at the provider',
  )
  return addAddressOptions(command).action((flags: AddressFlags) => logout(terminal, flags))
}

async function logout(terminal: Terminal, flags: AddressFlags): Promise<void> {
  const { urls } = addressOf(flags)
  const folder = loginFolder()
  const revocations: (() => Promise<void>)[] = []
  for (const file of folder === undefined ? [] : loginFilesAt(folder, urls)) {
    await using _lock = await lockLogin(file)
    // Read the login under the lock, since another command may have refreshed its tokens.
    revocations.push(revocationOf(terminal, file))
    await removeLogin(file)
  }
  if (revocations.length === 0) terminal.note(`you are not logged in at ${urls.join(', ')}`)
  const outcomes = await Promise.allSettled(revocations.map(start => start()))
  const failure = outcomes.find(outcome => outcome.status === 'rejected')
  if (failure === undefined) return
  const problem = describeError(failure.reason)
  throw new CliError(
    `the login is removed from this machine, but not revoked: ${problem}; end the session at the provider`,
  )
}

/** Reads a login file now, and returns a function that revokes its tokens. */
function revocationOf(terminal: Terminal, file: string): () => Promise<void> {
  try {
    const login = readLogin(file)
    return async () => login && (await revoke(terminal, login))
  } catch (cause) {
    return () => Promise.reject(new CliError('its file could not be read', undefined, { cause }))
  }
}

async function revoke(terminal: Terminal, { urls, provider, tokens }: Login): Promise<void> {
  const done = `logged out of ${urls.join(', ')}`
  if (provider.revocationUrl === undefined) return terminal.note(`${done}; the provider offers no way to revoke tokens`)
  const { ProviderClient, ProviderRefusal } = await import('../../sign-in/provider-client.ts')
  try {
    await new ProviderClient(provider).revoke(tokens)
    terminal.note(done)
  } catch (error) {
    if (!(error instanceof ProviderRefusal && error.reason === 'unsupported_token_type')) throw error
    terminal.note(`${done}; the provider does not revoke such tokens`)
  }
}
