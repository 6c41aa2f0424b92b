import { expect, test } from 'vitest'
import { networkOf } from './failed-logins.ts'

test.each([
  ['2001:db8:1:2:3:4:5:6', '2001:db8:1:2::/64'],
  ['2001:db8::1', '2001:db8:0:0::/64'],
  ['2001:db8::7:6:5:4', '2001:db8:0:0::/64'],
  ['2001::9:7:6:5:4', '2001:0:0:9::/64'],
  ['fe80::1:2:3:4%eth0:1', 'fe80:0:0:0::/64'],
  ['::1', '0:0:0:0::/64'],
  ['::ffff:192.0.2.1', '::ffff:192.0.2.1'],
  ['192.0.2.1', '192.0.2.1'],
])('%s is counted as %s', (address, network) => {
  expect(networkOf(address)).toBe(network)
})
