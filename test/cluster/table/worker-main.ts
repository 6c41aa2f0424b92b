/** The program of a worker's process. Its arguments are its name, its kind, and one for the worker. */
import { connect } from '@millrace/client'
import type { ProcessIo } from '../../../packages/testkit/src/world/world-child.ts'
import { WAIT_MS } from './base/records.ts'
import type { WorkerContext } from './base/workers.ts'
import { billingWorker } from './workloads/billing/worker.ts'
import { difficultWorker, jobsWorker } from './workloads/jobs/worker.ts'
import { leasedWriter } from './workloads/sessions/leased-writers.ts'

const KINDS: Readonly<Record<string, (context: WorkerContext<unknown>) => Promise<unknown>>> = {
  jobs: jobsWorker,
  difficult: difficultWorker,
  billing: billingWorker,
  leased: leasedWriter,
}

export async function runWorker([name = '', kind = '', argument = '']: readonly string[], io: ProcessIo) {
  const { MILLRACE_URL = '', MILLRACE_TOKEN: token = '', NODE_EXTRA_CA_CERTS: ca = '' } = process.env
  const defaults = { token, tls: { ca }, appendTimeoutMs: WAIT_MS, connectTimeoutMs: WAIT_MS, topicAgeMaxMs: 5_000 }
  await KINDS[kind]!({
    name,
    argument,
    connect: options => connect(MILLRACE_URL.split(','), { ...defaults, ...options }),
    record: event => void io.stdout.write(`${JSON.stringify(event)}\n`),
    signalled: signal => new Promise(resolve => io.on(signal, resolve)),
    die: () => io.kill(io.pid, 'SIGKILL'),
  })
  return 0
}

if (import.meta.main) {
  // The input ends with the parent.
  process.stdin.resume().once('end', () => process.exit(1))
  process.exit(await runWorker(process.argv.slice(2), process))
}
