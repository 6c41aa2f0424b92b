/** Tracks this process's open logins. Separate from `OpenLogin`, so that offline commands do not load that. */

interface ClosableLogin {
  readonly problem: string | undefined
  close(): Promise<void>
}

export const commandLogins: Set<ClosableLogin> = new Set()

/**
 * Closes all logins before the process exits.
 * @returns the refresh error of an expired token, if any
 */
export async function closeLogins(): Promise<string | undefined> {
  const logins = [...commandLogins]
  const problem = logins.find(login => login.problem !== undefined)?.problem
  await Promise.all(logins.map(login => login.close()))
  // Deregister the logins last, so that a concurrent `closeLogins()` still sees them and does not return early.
  for (const login of logins) commandLogins.delete(login)
  return problem
}
