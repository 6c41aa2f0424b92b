/** The entry point of `pnpm world`: replaces Node's functions, and only then loads the product. */
import '../../../packages/testkit/src/world/node/install.ts'

const { main } = await import('./command-line.ts')
process.exitCode = await main()
