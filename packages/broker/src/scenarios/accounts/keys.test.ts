/** A node follows the keys of its provider, and goes on with those that it knows while the provider is away. */
import { TestProvider } from '@millrace/test-provider'
import { describe, expect, test } from 'vitest'
import { AccountNode, trusting } from '../../testing/account-node.ts'

const AWAY_SINCE = 'millrace_openid_away_since_seconds'
const OFTEN = { renewKeysMs: 1_000 }
const RARELY = { renewKeysMs: '24h' }

function linesAbout(node: AccountNode, words: string): readonly Readonly<Record<string, unknown>>[] {
  return node.lines.filter(({ msg }) => String(msg).includes(words))
}

// Side by side, since they mostly wait for the pause between two fetches of keys.
describe('keys', { concurrent: true, tags: ['slow'] }, () => {
  test('a new key counts at once, and known keys cost the provider nothing', async () => {
    await using provider = await TestProvider.start()
    await using node = await AccountNode.start(trusting(provider, RARELY))
    const before = provider.token()
    for (const token of [before, provider.token()]) await node.accepts(token)
    expect(provider.requests.keys).toBe(1)
    provider.keys.add()
    await node.accepts(provider.token())
    await node.accepts(before)
  })

  test('a key that changed under its kid counts at once, and its earlier tokens no longer', async () => {
    await using provider = await TestProvider.start()
    await using node = await AccountNode.start(trusting(provider, RARELY))
    const before = provider.token()
    await node.accepts(before)
    provider.keys.replace(provider.keys.current)
    await node.accepts(provider.token())
    await node.refuses(before, 'the token was changed, or the key was')
  })

  test.for([
    ['reset', 'socket hang up'],
    ['hang', 'no answer in time'],
    ['error', 'status 500'],
    ['garbage', 'not JSON'],
  ] as const)(
    'known keys count while the provider is away (%s), and log and metric say since when',
    async ([how, cause], { expect }) => {
      await using provider = await TestProvider.start()
      await using node = await AccountNode.start(trusting(provider, OFTEN))
      const before = provider.token()
      await node.accepts(before)
      expect(await node.metric(AWAY_SINCE, provider)).toBe(0)

      const leftMs = Date.now()
      await provider.goAway(how)
      await expect.poll(() => node.metric(AWAY_SINCE, provider)).toBeGreaterThan(0)
      const sinceMs = Math.round((await node.metric(AWAY_SINCE, provider)) * 1_000)
      expect(sinceMs).toBeGreaterThanOrEqual(leftMs)
      expect(sinceMs).toBeLessThanOrEqual(Date.now())
      const away = { issuer: provider.issuer, awaySince: new Date(sinceMs).toISOString() }
      expect(linesAbout(node, 'is away').slice(0, 1)).toMatchObject([
        { ...away, level: 40, reason: expect.stringContaining(cause) },
      ])
      for (const token of [before, provider.token()]) await node.accepts(token)

      await provider.comeBack()
      await expect.poll(() => node.metric(AWAY_SINCE, provider)).toBe(0)
      expect(linesAbout(node, 'answers again')).toMatchObject([away])
    },
  )

  test('the bearer of an unknown key is told to try again while the provider is away', async () => {
    await using provider = await TestProvider.start()
    await using node = await AccountNode.start(trusting(provider, RARELY))
    await node.accepts(provider.token())
    await provider.goAway()
    provider.keys.add()
    const token = provider.token()
    await node.defers(token, `gets no keys from ${provider.issuer} since`)
    expect(await (await node.fetch('/v1/cluster', node.adminToken)).text()).toContain('PROVIDER_AWAY')
    await provider.comeBack()
    await node.accepts(token)
  })

  test('a new node starts while the provider is away, and serves other callers', async () => {
    await using provider = await TestProvider.start()
    await provider.goAway()
    await using node = await AccountNode.start(trusting(provider, RARELY))
    await node.accepts(node.adminToken)
    const token = provider.token()
    await node.defers(token, 'gets no keys from')
    expect(linesAbout(node, 'its tokens are refused')).toHaveLength(1)
    const status = async (): Promise<string> => (await node.fetch('/v1/cluster', node.adminToken)).text()
    expect(await status()).toMatch(/PROVIDER_KEYS_MISSING.*openid-configuration/)
    await provider.comeBack()
    await node.accepts(token)
    expect(await status()).not.toContain('PROVIDER_')
  })

  test('a node that restarts while the provider is away knows its last keys, and no earlier ones', async () => {
    await using provider = await TestProvider.start()
    await using node = await AccountNode.start(trusting(provider, RARELY))
    const earlier = provider.token()
    await node.accepts(earlier)
    provider.keys.withdraw(provider.keys.current)
    provider.keys.add()
    await node.accepts(provider.token())
    await node.restart(() => provider.goAway())
    await node.accepts(provider.token())
    expect(await node.metric(AWAY_SINCE, provider)).toBeGreaterThan(0)
    await node.defers(earlier, 'does not know the key')
  })
})
