/** The logins that the command of this process uses. Apart from `OpenLogin`, so that commands without a cluster load nothing. */

interface ClosableLogin {
  readonly problem: string | undefined
  close(): Promise<void>
}

export const commandLogins: Set<ClosableLogin> = new Set()

/** Before the process exits. @returns why a token has ended without a successor; undefined: none has */
export async function closeLogins(): Promise<string | undefined> {
  const logins = [...commandLogins]
  const problem = logins.find(login => login.problem !== undefined)?.problem
  await Promise.all(logins.map(login => login.close()))
  // Only now, so that a second caller waits, too.
  for (const login of logins) commandLogins.delete(login)
  return problem
}
