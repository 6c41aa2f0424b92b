/** Files from Maven Central. Maven fetches them once, into a cache. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import type { NotRun } from '../../bench/src/peers/cluster.ts'
import { onPath } from '../../bench/src/peers/server-process.ts'

export interface Artifact {
  readonly groupId: string
  readonly artifactId: string
  readonly version: string
  /** Default: `jar`. */
  readonly type?: string
}

export interface Download {
  /** For messages. */
  readonly name: string
  /** A folder below `~/.cache`. */
  readonly cache: string
  readonly artifacts: readonly Artifact[]
  /** Whether what the artifacts depend on is fetched, too. */
  readonly withDependencies: boolean
}

/** @returns the folder with the files, or what this machine lacks */
export function fetchWithMaven({ name, cache, artifacts, withDependencies }: Download): string | NotRun {
  const folder = join(homedir(), '.cache', cache)
  const files = join(folder, 'lib')
  if (existsSync(files)) return files
  if (!onPath('mvn')) return { notRun: `no mvn on PATH, to fetch ${name}` }
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'pom.xml'), pom(artifacts, withDependencies))
  // A download that was interrupted must not count as complete.
  const fetched = join(folder, 'fetched')
  const args = ['-q', '-B', 'dependency:copy-dependencies', `-DoutputDirectory=${fetched}`]
  const { status } = spawnSync('mvn', args, { cwd: folder, stdio: ['ignore', 'inherit', 'inherit'] })
  if (status !== 0) return { notRun: `mvn could not fetch ${name} from Maven Central` }
  renameSync(fetched, files)
  return files
}

const EXCLUDE_ALL = '<exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>'

function pom(artifacts: readonly Artifact[], withDependencies: boolean): string {
  const dependencies = artifacts.map(artifact => {
    const coordinates = Object.entries(artifact).map(([tag, value]) => `<${tag}>${value}</${tag}>`)
    return `<dependency>${coordinates.join('')}${withDependencies ? '' : EXCLUDE_ALL}</dependency>`
  })
  return `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>millrace</groupId><artifactId>download</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>${dependencies.join('\n')}</dependencies>
</project>
`
}
