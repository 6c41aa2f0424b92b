/**
 * A small OpenID provider for tests, on loopback. It is written after the specifications, without the libraries that
 * the product uses, and refuses what they tell a provider to refuse, so that a faulty client fails here.
 *
 *     await using provider = await TestProvider.start()
 *     const openid = { issuer: provider.issuer, audience: 'millrace', clientId: 'millrace', permissions }
 *     provider.token({ sub: 'ada', groups: ['admins'] })  // without any flow
 *     await fetch(authorizationUrl)                       // signs `ada` in, and follows the redirect
 *     provider.devices.approve(userCode)
 */

export type { Endpoint } from './endpoints.ts'
export type { Claims } from './jwt.ts'
export { type Algorithm, newKey, type SigningKey } from './keys.ts'
export { type Outage, type ProviderOptions, TestProvider } from './provider.ts'
export type { Client, ProviderSettings, TokenOptions } from './realm.ts'
