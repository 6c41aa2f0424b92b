import { expect, test } from 'vitest'
import { changesOf } from './topic-settings.ts'

test.each(['retention', 'constructor', '__proto__', 'toString'])('a setting named %s is not known', name => {
  expect(() => changesOf('orders', [{ name, value: '1' }])).toThrow(`topic orders: ${name} is not known`)
})
