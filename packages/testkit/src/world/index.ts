/**
 * Runs unchanged programs in one process, on a simulated clock, network and disk. Importing this module replaces nothing:
 * `node/install.ts` does, and must be loaded before the programs.
 */
export { RandomStream } from '../simulation/base/random-stream.ts'
export type { Host } from './host.ts'
export { PowerCut } from './power-cut.ts'
export { currentWorld, SimulatedWorld } from './simulated-world.ts'
export { type ProcessIo, scripts } from './world-child.ts'
