/** Requests and answers of the endpoints, apart from sockets. */
import { randomBytes } from 'node:crypto'

/** What an endpoint answers. */
export interface Answer {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

/** An error of RFC 6749, section 5.2. `message` becomes `error_description`. */
export class OAuthError extends Error {
  readonly code: string
  readonly status: number

  constructor(code: string, description: string, status: number = 400) {
    super(description)
    this.code = code
    this.status = status
  }
}

/** The parameters of a request, from its query or its form. */
export class Parameters {
  readonly #all: URLSearchParams

  /** Refuses a parameter that is given twice (RFC 6749, section 3.1). */
  constructor(encoded: string) {
    this.#all = new URLSearchParams(encoded)
    for (const name of this.#all.keys())
      if (this.#all.getAll(name).length > 1) throw new OAuthError('invalid_request', `${name} is given twice`)
  }

  /** An empty parameter counts as absent. */
  optional(name: string): string | undefined {
    return this.#all.get(name) || undefined
  }

  required(name: string): string {
    const value = this.optional(name)
    if (value === undefined) throw new OAuthError('invalid_request', `${name} is missing`)
    return value
  }
}

/** A value that cannot be guessed, for codes and refresh tokens. */
export function randomCode(): string {
  return randomBytes(24).toString('base64url')
}

export function json(value: unknown, status: number = 200): Answer {
  return { status, headers: { 'content-type': 'application/json' }, body: JSON.stringify(value) }
}

/** Sends the browser to `address`, with those of `query` added that are defined. */
export function redirect(address: string, query: Readonly<Record<string, string | undefined>>): Answer {
  const url = new URL(address)
  for (const [name, value] of Object.entries(query)) if (value !== undefined) url.searchParams.append(name, value)
  return { status: 303, headers: { location: url.href }, body: '' }
}

export function page(title: string, content: string = ''): Answer {
  const body = `<!doctype html><html lang="en"><title>${title}</title><main><h1>${title}</h1>${content}</main></html>`
  return { status: 200, headers: { 'content-type': 'text/html; charset=utf-8' }, body }
}

/** A form with the field "User" and the buttons "Sign in" and "Deny". It posts `user` and `decision` to its own address. */
export function signInForm(moreFields: string): Answer {
  return page(
    'Test provider',
    `<form method="post">${moreFields}<label>User <input name="user"></label>` +
      '<button name="decision" value="approve">Sign in</button><button name="decision" value="deny">Deny</button></form>',
  )
}

/** A text for a quoted attribute. */
export function escaped(text: string): string {
  return text.replace(/[&<"]/g, character => `&#${character.charCodeAt(0)};`)
}
