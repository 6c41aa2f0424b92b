/** A thread that runs seeds of the simulation of one mechanism. */
import { parentPort, workerData } from 'node:worker_threads'
import { CHECKOUT } from '../../mutants/planting/defect.ts'
import { loadSmall, type SmallSimulation } from './sources.ts'

const run = await loadSmall(CHECKOUT, workerData as SmallSimulation)

parentPort?.on('message', async (seed: number) => parentPort?.postMessage(await run(seed)))
