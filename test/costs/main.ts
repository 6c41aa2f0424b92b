/** The entry point of `pnpm costs`: replaces Node's functions, and only then loads the product. */
import '../../packages/testkit/src/world/node/install.ts'

const { main } = await import('./costs.ts')
process.exitCode = await main()
