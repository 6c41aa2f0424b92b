/** Parses `--token` and MILLRACE_TOKEN. Error messages never contain their value. */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { plainToken, tokenProblem } from '@millrace/credentials'
import type { TokenSource } from '../cluster/cluster-target.ts'
import { CliError, errorCodeOf } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

export function tokenFrom(option: string): TokenSource {
  const given = plainToken(option)
  if (given.startsWith('@')) return followedFile(given.slice(1))
  if (existsSync(given))
    throw new CliError('--token: this is the name of a file; write @ before it to use the token in it', EXIT.usage)
  return checked(given, 'token')
}

/** Rereads the token file before each call, since Kubernetes rotates a pod's token before it expires. */
function followedFile(file: string): TokenSource {
  let token = readToken(file)
  // A pipe, as in `@<(command)`, can be read only once.
  if (!statSync(file).isFile()) return token
  return async () => {
    try {
      token = readToken(file)
    } catch (error) {
      // The file may be missing or empty during rotation. Keep the previous token until the cluster rejects it.
      if (!(error instanceof CliError)) throw error
    }
    return token
  }
}

function readToken(file: string): string {
  let text: string
  try {
    text = readFileSync(file, 'utf8')
  } catch (error) {
    // The token itself may follow the @, so the message does not name the file.
    const code = errorCodeOf(error)
    const reason = code === 'ENOENT' ? 'there is no such file' : `the file cannot be read (${code})`
    throw new CliError(`--token: ${reason}`, EXIT.usage)
  }
  return checked(plainToken(text), 'file')
}

function checked(token: string, source: 'file' | 'token'): string {
  const problem = tokenProblem(token)
  if (problem === undefined) return token
  throw new CliError(`--token: the ${source} ${problem}`, EXIT.usage)
}
