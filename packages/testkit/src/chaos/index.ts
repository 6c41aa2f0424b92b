/** The runner of chaos tests: worker processes, faults of leaders, and verdicts. Workloads and checks belong to each test. */
export * from './leader-faults.ts'
export * from './verdicts.ts'
export * from './worker-pool.ts'
export * from './worker-process.ts'
