/** Validates the names of identities (token or certificate holders) and of OpenID accounts. */
import { withoutTokens } from '@millrace/credentials/secret-text'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

const NAME = /^[A-Za-z0-9][A-Za-z0-9._@-]{0,127}$/
const NAME_RULE = '1 to 128 of a–z A–Z 0–9 . _ - @, of which the first is a letter or digit'
const ACCOUNT_RULE = 'ISSUER#SUB, from the claims iss and sub of its tokens'

export function parseIdentityName(text: string): string {
  refuseToken(text)
  if (NAME.test(text)) return text
  throw new CliError(`NAME: "${text}" is not a name of an identity: ${NAME_RULE}`, EXIT.usage)
}

/** Whether a name has an account's form, ISSUER#SUB. The node validates the two parts. */
export function namesAccount(text: string): boolean {
  return text.includes('#')
}

export function parseAccountName(text: string): string {
  refuseToken(text)
  if (namesAccount(text)) return text
  const advice = 'An identity that was revoked is gone: millrace tokens create makes a new one'
  throw new CliError(`NAME: "${text}" is not a name of an account: ${ACCOUNT_RULE}. ${advice}`, EXIT.usage)
}

export function parseIdentityOrAccountName(text: string): string {
  refuseToken(text)
  if (NAME.test(text) || namesAccount(text)) return text
  const message = `NAME: "${text}" is not a name of an identity: ${NAME_RULE}; nor of an account: ${ACCOUNT_RULE}`
  throw new CliError(message, EXIT.usage)
}

function refuseToken(text: string): void {
  if (withoutTokens(text) === text) return
  const advice = 'millrace tokens list shows the names'
  throw new CliError(`NAME: this is a token, and not the name of an identity: ${advice}`, EXIT.usage)
}
