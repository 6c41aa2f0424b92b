/** Stands in for your application's login. Return the id of the signed-in user from the session, and refuse other visitors. */
export async function currentUser(): Promise<string> {
  return 'guest'
}
