import { describe, expect, test } from 'vitest'
import { judgeOrigin, type OriginFacts, type OriginRules } from './origin-guard.ts'

const loopback: OriginRules = { loopback: true, allowedHosts: [], allowedOrigins: ['http://app.example'] }
const open: OriginRules = { loopback: false, advertisedHost: 'log.example', allowedHosts: [], allowedOrigins: [] }

function verdict(rules: OriginRules, host: string | undefined, facts: Partial<OriginFacts> = {}): string {
  return judgeOrigin(rules, { ...PROGRAM, host, ...facts }).type
}

const PROGRAM = {
  method: 'POST',
  path: '/v1/topics',
  origin: undefined,
  secFetchSite: undefined,
  secFetchMode: undefined,
}

describe('loopback listeners', () => {
  test.each([
    'localhost:7070',
    'localhost',
    'LOCALHOST:7070',
    'dev.localhost:1',
    '127.0.0.1:7070',
    '127.1.2.3',
    '[::1]:7070',
  ])('accept %s', host => expect(verdict(loopback, host)).toBe('allowed'))

  test.each([
    'evil.example',
    'localhost.evil.example:7070',
    '127.0.0.1.evil.example',
    '10.0.0.1:7070',
    '',
    'a b',
    undefined,
  ])('refuse %s', host => expect(verdict(loopback, host)).toBe('refused'))

  test('accept configured names', () => {
    expect(verdict({ ...loopback, allowedHosts: ['Millrace.Test'] }, 'millrace.test:7070')).toBe('allowed')
  })
})

describe('origins', () => {
  const host = 'localhost:7070'

  test.each([
    ['http://localhost:7070', undefined, 'allowed'],
    ['http://localhost:7070', 'same-origin', 'allowed'],
    ['http://localhost:7070', 'cross-site', 'refused'],
    ['http://localhost:3000', 'same-site', 'refused'],
    // TLS may end at a proxy.
    ['https://localhost:7070', undefined, 'allowed'],
    ['https://localhost:7070', 'cross-site', 'refused'],
    // Behind a proxy that sends another Host; and a form of a page without a referrer.
    ['https://behind.example', 'same-origin', 'allowed'],
    ['null', 'same-origin', 'allowed'],
    ['null', 'cross-site', 'refused'],
    ['app://localhost:7070', undefined, 'refused'],
    ['http://localhost', undefined, 'refused'],
    ['http://127.0.0.1:7070', undefined, 'refused'],
    ['http://evil.example', undefined, 'refused'],
    ['null', undefined, 'refused'],
    ['', undefined, 'refused'],
    ['http://app.example', 'cross-site', 'allowed'],
    [undefined, undefined, 'allowed'],
    [undefined, 'none', 'allowed'],
    [undefined, 'same-origin', 'allowed'],
    [undefined, 'same-site', 'refused'],
    [undefined, 'cross-site', 'refused'],
    [undefined, 'whatever', 'refused'],
  ])('Origin %s, Sec-Fetch-Site %s: %s', (origin, secFetchSite, expected) => {
    expect(verdict(loopback, host, { origin, secFetchSite })).toBe(expected)
  })

  test('only configured origins get CORS headers', () => {
    const own = judgeOrigin(loopback, { ...PROGRAM, host, origin: 'http://localhost:7070' })
    expect(own).toEqual({ type: 'allowed' })
    const named = judgeOrigin(loopback, { ...PROGRAM, host, origin: 'http://app.example' })
    expect(named).toEqual({ type: 'allowed', corsOrigin: 'http://app.example' })
  })
})

describe('a page behind a proxy, in a browser that does not send Sec-Fetch-Site', () => {
  const proxied: OriginRules = { ...loopback, allowedHosts: ['Shop.example'] }
  test.each([
    ['127.0.0.1:7070', 'https://shop.example', 'allowed'],
    ['127.0.0.1:7070', 'http://shop.example:8080', 'allowed'],
    ['127.0.0.1:7070', 'https://other.example', 'refused'],
    ['127.0.0.1:7070', 'https://shop.example.evil.example', 'refused'],
    ['shop.example', 'https://shop.example', 'allowed'],
    // `$host:$server_port` of nginx
    ['shop.example:443', 'https://shop.example', 'allowed'],
    ['shop.example:80', 'http://shop.example', 'allowed'],
  ])('Host %s, Origin %s: %s', (host, origin, expected) => {
    expect(verdict(proxied, host, { origin })).toBe(expected)
  })
})

test('links of other sites lead to the front page, and nowhere else', () => {
  const link = { method: 'GET', path: '/', secFetchSite: 'cross-site', secFetchMode: 'navigate' }
  const host = 'localhost:7070'
  expect(verdict(loopback, host, link)).toBe('allowed')
  for (const change of [
    { path: '/v1/topics' },
    { method: 'POST' },
    { method: 'POST', origin: 'https://evil.example' },
    { secFetchMode: 'no-cors' },
    { secFetchMode: 'cors', origin: 'https://evil.example' },
  ])
    expect(verdict(loopback, host, { ...link, ...change })).toBe('refused')
  expect(verdict(loopback, 'evil.example', link)).toBe('refused')
})

describe('other listeners', () => {
  test('accept any name from programs', () => expect(verdict(open, 'whatever.internal:7070')).toBe('allowed'))

  test('accept only known names from browsers, since a page may have bound its own name to them', () => {
    const page = (host: string) => verdict(open, host, { origin: `http://${host}`, secFetchSite: 'same-origin' })
    expect(page('rebound.evil.example:7070')).toBe('refused')
    expect(page('log.example:7070')).toBe('allowed')
    expect(page('10.0.0.1:7070')).toBe('allowed')
  })
})
