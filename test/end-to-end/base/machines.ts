/**
 * Three machines, 10.0.0.1 to 10.0.0.3, and that of their operator, for tests of pages that are followed over ssh. Each
 * is a network namespace with its own /etc, /root and /var/lib, so that commands run as they are written.
 */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isExhaustive } from '../../../packages/log-store/src/testing/sample.ts'
import { isRoot, temporaryFolder, waitFor } from './testkit.ts'

const CHECKOUT = join(import.meta.dirname, '../../..')

/** `$0` is the folder of the machines, `$1` the checkout, which the user of the service could not read everywhere. */
const START = `
set -e
exec 2>&1
mount --bind "$1" "$0/checkout"
mount -o remount,bind,ro "$0/checkout"
mount --bind "$0/bin" /usr/local/bin
mount -t tmpfs -o mode=755 machines "$0/disks"
ip link set lo up
ip link add name switch type bridge
ip address add 10.0.0.9/24 dev switch
ip link set switch up
for n in 1 2 3; do
  unshare --net --mount bash -ec '
    mkdir -p "$0/root" "$0/var/lib" "$0/etc" "$0/work"
    mount --bind "$0/root" /root
    mount --bind "$0/var/lib" /var/lib
    mount -t overlay -o "lowerdir=/etc,upperdir=$0/etc,workdir=$0/work" machine /etc
    touch "$0/ready"
    exec sleep infinity' "$0/disks/$n" &
  until [ -e "$0/disks/$n/ready" ]; do sleep 0.05; done
  echo $! > "$0/disks/10.0.0.$n"
  ip link add name "port$n" type veth peer name eth0 netns $!
  ip link set "port$n" master switch up
  nsenter --target $! --net sh -ec "ip link set lo up; ip address add 10.0.0.$n/24 dev eth0; ip link set eth0 up"
done
cd "$0/operator"
exec bash -e
`

/** What pages use of these programs. */
const PROGRAMS: Readonly<Record<string, string>> = {
  // The machines inherit no variables, so the choice of compilers in mode.ts does not reach them.
  millrace: `#!/usr/bin/env node
${isExhaustive() ? '' : "import 'FOLDER/checkout/test/end-to-end/base/without-turbofan.mjs'"}
import 'FOLDER/checkout/packages/cli/program/main.js'
`,
  // The package is there already. Its file has to be there, too.
  npm: `#!/bin/bash
test -f "\${!#}"
`,
  ssh: `#!/bin/sh
machine=$(cat "FOLDER/disks/\${1#root@}")
shift
exec env -i PATH="$PATH" HOME=/root nsenter --target "$machine" --net --mount sh -c "cd; $*"
`,
  scp: `#!/bin/bash
host=\${!#%%:*}
exec cp "\${@:1:$#-1}" "/proc/$(cat "FOLDER/disks/\${host#root@}")/root\${!##*:}"
`,
  systemctl: `#!/bin/bash
setting() { sed -n "s/^$1=//p" /etc/systemd/system/millrace.service; }
case $1 in
  stop)
    kill "$(cat /var/lib/service.pid)"
    tail --pid="$(cat /var/lib/service.pid)" -f /dev/null ;;
  enable | start)
    setsid setpriv --reuid="$(setting User)" --regid="$(setting User)" --clear-groups \\
      env $(setting Environment) $(setting ExecStart) < /dev/null >> /var/lib/service.log 2>&1 &
    echo $! > /var/lib/service.pid ;;
esac
`,
  journalctl: `#!/bin/bash
exec tail --lines="\${!#}" /var/lib/service.log
`,
}

/** More than any single step takes on a busy machine. */
const RUN_MS_MAX = 240_000

export interface Machines extends AsyncDisposable {
  /** Where the operator's commands run. */
  readonly folder: string
  /**
   * Runs commands in the operator's shell, which ends with the first that fails.
   *
   * @returns what they print
   */
  run(commands: string): Promise<string>
}

/** Needs Linux, root, and programs that most distributions have. */
export function canStartMachines(): boolean {
  const programs = ['ip', 'nsenter', 'setpriv', 'useradd', 'curl']
  return isRoot && spawnSync('unshare', ['--net', '--mount', 'which', ...programs]).status === 0
}

export function startMachines(): Machines {
  const temporary = temporaryFolder('machines')
  const at = (...names: readonly string[]): string => join(temporary.path, ...names)
  chmodSync(at(), 0o755)
  for (const name of ['bin', 'checkout', 'disks', 'operator']) mkdirSync(at(name))
  for (const [name, text] of Object.entries(PROGRAMS))
    writeFileSync(at('bin', name), text.replaceAll('FOLDER', at()), { mode: 0o755 })
  symlinkSync(at('checkout/node_modules/node/bin/node'), at('bin/node'))
  // Where the operator's programs find the package.
  symlinkSync(at('checkout/test/node_modules'), at('node_modules'))

  const args = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc', 'bash', '-c', START]
  const shell = spawn('unshare', [...args, at(), CHECKOUT], {
    env: { HOME: at('operator'), PATH: '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', NO_COLOR: '1' },
  })
  const ended = once(shell, 'close')
  let output = ''
  shell.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text
  })
  // A shell that has ended is reported by what it printed, with the newest lines of each node.
  shell.stdin.on('error', () => undefined)
  shell.stdin.write(`trap 'tail --lines=50 ${at('disks')}/*/var/lib/service.log' EXIT\n`)

  return {
    folder: at('operator'),
    async run(commands) {
      const begin = output.length
      const end = `--- end of ${begin} ---\n`
      shell.stdin.write(`${commands}\necho '${end.trim()}'\n`)
      const isOver = (): boolean => output.includes(end, begin) || shell.stdout.readableEnded
      await waitFor(isOver, { what: 'the commands', timeoutMs: RUN_MS_MAX }).catch(() => undefined)
      const [printed = '', rest] = output.slice(begin).split(end)
      if (rest === undefined) throw new Error(`these commands failed or did not end:\n${commands}\n${printed}`)
      return printed
    },
    async [Symbol.asyncDispose]() {
      shell.kill('SIGKILL')
      await ended
      temporary[Symbol.dispose]()
    },
  }
}
