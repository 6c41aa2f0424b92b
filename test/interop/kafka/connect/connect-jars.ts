/** The jars of Kafka Connect, with MirrorMaker 2. */
import type { NotRun } from '../../../../bench/src/peers/cluster.ts'
import { onPath } from '../../../../bench/src/peers/server-process.ts'
import { type Artifact, fetchWithMaven } from '../../maven.ts'

const VERSION = '4.3.1'
const ARTIFACTS: readonly Artifact[] = [
  ...['connect-runtime', 'connect-file', 'connect-json', 'connect-mirror'].map(artifactId => ({
    groupId: 'org.apache.kafka',
    artifactId,
    version: VERSION,
  })),
  { groupId: 'org.slf4j', artifactId: 'slf4j-simple', version: '1.7.36' },
]

/** @returns their folder, or what this machine lacks */
export function connectJars(): string | NotRun {
  if (!onPath('java')) return { notRun: 'no java on PATH; Kafka Connect needs 17 or newer' }
  return fetchWithMaven({
    name: `Kafka Connect ${VERSION}`,
    cache: `millrace-connect/${VERSION}-mirror`,
    artifacts: ARTIFACTS,
    withDependencies: true,
  })
}
