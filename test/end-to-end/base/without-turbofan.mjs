/**
 * Turns V8's top-tier compiler off in this process, and in the nodes and commands that it starts. They live for seconds, and the
 * compiler would take a third of their processor time. Tests that measure a node, or that load it heavily, must not import this.
 */
import { setFlagsFromString } from 'node:v8'

setFlagsFromString('--no-turbofan')

const option = `--import=${import.meta.url}`
const { NODE_OPTIONS = '', NODE_COMPILE_CACHE } = process.env
if (!NODE_OPTIONS.includes(option)) {
  process.env.NODE_OPTIONS = `${NODE_OPTIONS} ${option}`
  // V8 rejects code that was cached under other flags, so these processes and those of other tests would keep replacing it.
  if (NODE_COMPILE_CACHE) process.env.NODE_COMPILE_CACHE = `${NODE_COMPILE_CACHE}/without-turbofan`
}
