/** The compact form of a JWT (RFC 7519). Nothing is checked, so that tests can make faulty ones. */
import { type SigningKey, signature } from './keys.ts'

/** Members of a token's payload or header. One that is `undefined` is left out. */
export type Claims = Readonly<Record<string, unknown>>

/** Signs `claims` with `alg`. `header` overrides what the header says, not how the token is signed. */
export function signJwt(claims: Claims, key: SigningKey, alg: string, header: Claims): string {
  const text = `${encode({ alg, typ: 'JWT', kid: key.kid, ...header })}.${encode(claims)}`
  return `${text}.${Buffer.from(signature(text, alg, key)).toString('base64url')}`
}

function encode(members: Claims): string {
  return Buffer.from(JSON.stringify(members)).toString('base64url')
}
