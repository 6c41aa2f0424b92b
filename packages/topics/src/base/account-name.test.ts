import { expect, test } from 'vitest'
import { accountName, isAccountName, isIssuer, isSubject, parseAccountName } from './account-name.ts'

const ISSUER = 'https://login.example.com/realms/company'

test.each(['7', 'system:serviceaccount:shop:api', 'auth0|a b', 'ann_example.com#EXT#', '𝒜'.repeat(255)])(
  'a name is split into the parts that it was made of (%#)',
  subject => {
    const name = accountName(ISSUER, subject)
    expect([isSubject(subject), isAccountName(name)]).toEqual([true, true])
    expect(parseAccountName(name)).toEqual({ issuer: ISSUER, subject })
  },
)

test.each(['', 'a'.repeat(256), 'ann\n', 'a\u0000b', 'a\u009bb', 'a\ud800'])('%j is no subject', subject => {
  expect(isSubject(subject)).toBe(false)
  expect(() => parseAccountName(accountName(ISSUER, subject))).toThrow('SUB in ISSUER#SUB must have 1 to 255')
})

test.each([[undefined], [null], [7], [['ann']]])('the claim %j is no subject, since it is no text', claim => {
  expect(isSubject(claim)).toBe(false)
})

test.each(['', 'a'.repeat(256), `${ISSUER}\n`])('an issuer that breaks the rule is refused (%#)', issuer => {
  expect(() => parseAccountName(accountName(issuer, 'ann'))).toThrow('ISSUER in ISSUER#SUB must have 1 to 255')
})

test('an issuer has no #, since two accounts could have one name', () => {
  expect([isIssuer(ISSUER), isIssuer(`${ISSUER}#a`)]).toEqual([true, false])
})

test('the name of another identity is not that of an account', () => {
  expect(isAccountName('ann@example.com')).toBe(false)
  expect(() => parseAccountName('ann@example.com')).toThrow('must be ISSUER#SUB')
})
