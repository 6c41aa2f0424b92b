import { expect, test } from 'vitest'
import { tokenTimes } from './token-times.ts'

const jwt = (claims: object): string => `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.c2ln`

test.each([
  ['the answer', jwt({ iat: 0, exp: 5 }), 301, [150, 290]],
  ['the claims, by any clock', jwt({ iat: 7000, exp: 7061 }), undefined, [30, 50]],
  ['the end alone', jwt({ exp: 1021 }), undefined, [10, 15]],
  ['a guess', 'not.a.jwt', undefined, [149.5, 289]],
  ['a second at least', jwt({}), 0, [0.5, 0.75]],
])('the life of a token is taken from %s', (_, token, expiresInS, seconds) => {
  const { renewTimeMs, endTimeMs } = tokenTimes(token, expiresInS, 1_000_000)
  expect([renewTimeMs, endTimeMs].map(timeMs => timeMs / 1000 - 1000)).toEqual(seconds)
})
