/** Keycloak's own distribution. It is fetched, unpacked and built once, in a cache. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { NotRun } from '../../../bench/src/peers/cluster.ts'
import { onPath } from '../../../bench/src/peers/server-process.ts'
import { fetchWithMaven } from '../maven.ts'

const VERSION = '26.7.3'
const ARTIFACT = 'keycloak-quarkus-dist'

/** The command line for `kc.sh ARGS`, but without that script: Java would outlive it when it is killed. */
export function keycloakCommand(home: string, ...args: readonly string[]): readonly string[] {
  return [
    // Keycloak asks the system's message bus whether SSSD is there. A test has no business with it.
    ...['env', `DBUS_SYSTEM_BUS_ADDRESS=unix:path=${join(home, 'no-bus')}`],
    'java',
    '-Xmx512m',
    // The optimising compiler costs more than it saves in a few minutes.
    '-XX:TieredStopAtLevel=1',
    ...['util', 'util.concurrent', 'security', 'lang'].map(name => `--add-opens=java.base/java.${name}=ALL-UNNAMED`),
    '-Djava.util.concurrent.ForkJoinPool.common.threadFactory=io.quarkus.bootstrap.forkjoin.QuarkusForkJoinWorkerThreadFactory',
    '-Djava.util.logging.manager=org.jboss.logmanager.LogManager',
    `-Dkc.home.dir=${home}`,
    ...['-cp', join(home, 'lib/quarkus-run.jar'), 'io.quarkus.bootstrap.runner.QuarkusEntryPoint'],
    ...args,
  ]
}

/** @returns its folder, or what this machine lacks */
export function keycloakHome(): string | NotRun {
  if (!onPath('java')) return { notRun: 'no java on PATH; Keycloak needs 17 or newer' }
  const files = fetchWithMaven({
    name: `Keycloak ${VERSION}`,
    cache: `millrace-keycloak/${VERSION}`,
    artifacts: [{ groupId: 'org.keycloak', artifactId: ARTIFACT, version: VERSION, type: 'tar.gz' }],
    withDependencies: false,
  })
  if (typeof files !== 'string') return files
  const home = join(dirname(files), 'built')
  if (!existsSync(home)) build(join(files, `${ARTIFACT}-${VERSION}.tar.gz`), home)
  return home
}

/** The database is in memory, so each start has fresh data. */
function build(archive: string, home: string): void {
  // A build that was interrupted must not count as complete.
  const unfinished = `${home}.unfinished`
  rmSync(unfinished, { recursive: true, force: true })
  mkdirSync(unfinished)
  execFileSync('tar', ['-xzf', archive, '-C', unfinished, '--strip-components=1'])
  const [file = '', ...args] = keycloakCommand(unfinished, 'build', '--db=dev-mem')
  execFileSync(file, args, { stdio: ['ignore', 'inherit', 'inherit'] })
  renameSync(unfinished, home)
}
