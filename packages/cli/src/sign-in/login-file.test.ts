import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { loginFolder, loginFor } from './login-file.ts'

test.each([
  ['linux', { HOME: '/home/a' }, '/home/a/.config'],
  ['linux', { HOME: '/home/a', XDG_CONFIG_HOME: '/config' }, '/config'],
  ['linux', { HOME: '/home/a', XDG_CONFIG_HOME: 'relative' }, '/home/a/.config'],
  ['darwin', { HOME: '/Users/a' }, '/Users/a/Library/Application Support'],
  ['win32', { HOME: '/a', LOCALAPPDATA: 'C:/Local' }, 'C:/Local'],
] as const)('on %s with %j logins are below %s', (platform, env, parent) => {
  expect(loginFolder(env, platform)).toBe(join(parent, 'millrace', 'logins'))
  expect(loginFolder({ ...env, MILLRACE_LOGIN_DIR: 'chosen' }, platform)).toBe(resolve('chosen'))
})

test('there are no logins without a home folder', () => {
  expect(loginFolder({}, 'linux')).toBeUndefined()
  expect(loginFor(join(fileURLToPath(import.meta.url), 'logins'), ['http://n1'])).toBeUndefined()
})
