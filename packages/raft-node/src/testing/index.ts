/** Helpers for tests of other packages. No product code imports them. */
export { freePortRow, freePorts } from './free-ports.ts'
export { ManualTimers } from './manual-timers.ts'
export { type LinkState, TcpProxy } from './tcp-proxy.ts'
export { until } from './until.ts'
export { VirtualClock } from './virtual-clock.ts'
