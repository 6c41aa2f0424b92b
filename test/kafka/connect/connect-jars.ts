/** The jars of Kafka Connect. Maven fetches them once, into a cache. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import type { NotRun } from '../../../bench/src/peers/cluster.ts'
import { onPath } from '../../../bench/src/peers/server-process.ts'

const VERSION = '4.3.1'
const ARTIFACTS = [
  ...['connect-runtime', 'connect-file', 'connect-json'].map(name => ['org.apache.kafka', name, VERSION]),
  ['org.slf4j', 'slf4j-simple', '1.7.36'],
]

/** @returns their folder, or what this machine lacks */
export function connectJars(): string | NotRun {
  if (!onPath('java')) return { notRun: 'no java on PATH; Kafka Connect needs 17 or newer' }
  const folder = join(homedir(), '.cache/millrace-connect', VERSION)
  const jars = join(folder, 'lib')
  if (existsSync(jars)) return jars
  if (!onPath('mvn')) return { notRun: `no mvn on PATH, to fetch Kafka Connect ${VERSION}` }
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'pom.xml'), pom())
  // A download that was interrupted must not count as complete.
  const fetched = join(folder, 'fetched')
  const args = ['-q', '-B', 'dependency:copy-dependencies', `-DoutputDirectory=${fetched}`]
  const { status } = spawnSync('mvn', args, { cwd: folder, stdio: ['ignore', 'inherit', 'inherit'] })
  if (status !== 0) return { notRun: `mvn could not fetch Kafka Connect ${VERSION} from Maven Central` }
  renameSync(fetched, jars)
  return jars
}

function pom(): string {
  const dependencies = ARTIFACTS.map(
    ([group, name, version]) =>
      `<dependency><groupId>${group}</groupId><artifactId>${name}</artifactId><version>${version}</version></dependency>`,
  )
  return `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>millrace</groupId><artifactId>connect-test</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>${dependencies.join('\n')}</dependencies>
</project>
`
}
