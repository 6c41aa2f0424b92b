export { simulateElections } from './simulate-elections.ts'
