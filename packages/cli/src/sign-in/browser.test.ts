import { expect, test } from 'vitest'
import { browserCommands, openBrowser } from './browser.ts'

test.each([
  ['linux', {}, []],
  ['linux', { WAYLAND_DISPLAY: 'wayland-0' }, [['xdg-open'], ['wslview']]],
  ['linux', { DISPLAY: ':10', SSH_CONNECTION: 'x' }, []],
  ['darwin', {}, [['open']]],
  ['darwin', { SSH_TTY: 'x' }, []],
  ['win32', { SystemRoot: 'D:\\Win' }, [['D:\\Win\\System32\\rundll32.exe', 'url.dll,FileProtocolHandler']]],
  ['linux', { SSH_TTY: 'x', BROWSER: 'firefox:chromium' }, [['firefox'], ['chromium']]],
  [
    'linux',
    { BROWSER: `"/my apps/browser" --profile 'at work' %s` },
    [['/my apps/browser', '--profile', 'at work', '%s']],
  ],
] as const)('on %s with %j', (platform, env, commands) => {
  expect(browserCommands(env, platform)).toEqual(commands)
})

test('the first program that starts gets the address as it is, and its failure is reported', async () => {
  const page = new URL('http://127.0.0.1/?a=$&&b=$(c);d')
  const check = `process.exit(process.argv[1] === ${JSON.stringify(`page=${page.href}`)} ? 7 : 1)`
  const { promise: problem, resolve } = Promise.withResolvers<string>()
  const commands = [['millrace-no-such-browser'], [process.execPath, '-e', check, 'page=%s']]
  expect(await openBrowser(commands, page, resolve)).toBe(true)
  expect(await problem).toContain('exit code 7')
})
