import { expect, test } from 'vitest'
import { changeOf } from './topic-settings.ts'

test.each(['retention', 'constructor', '__proto__', 'toString'])('a setting named %s is not known', name => {
  expect(() => changeOf('orders', name, '1')).toThrow(`topic orders: ${name} is not known`)
})
