/** `millrace tokens print`: the access token of a login, for other programs. */
import { Command } from 'commander'
import { type AddressFlags, addAddressOptions, addressOf, openLoginFor } from '../../options/common-options.ts'
import { CliError } from '../../terminal/cli-error.ts'
import type { Terminal } from '../../terminal/terminal.ts'

/** `millrace tokens print` ignores MILLRACE_TOKEN, which may hold its own earlier output. */
export function printTokenCommand(terminal: Terminal): Command {
  const command = new Command('print').description('print the access token of your login, for curl, kcat or the SDK')
  return addAddressOptions(command).action(async (flags: AddressFlags) => {
    const { urls } = addressOf(flags)
    const login = openLoginFor(urls)
    if (login === undefined) throw new CliError(`you are not logged in at ${urls.join(', ')}: run millrace login`)
    await login.token()
    // Closing waits for a token refresh that is still in progress.
    await login.close()
    if (login.problem !== undefined) throw new CliError(login.problem)
    terminal.print(await login.token())
  })
}
