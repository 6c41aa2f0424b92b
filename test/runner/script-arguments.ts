/** The arguments of a script of package.json. pnpm passes on the `--` that npm wants before them. */
export const scriptArguments: string[] = process.argv.slice(2).filter(word => word !== '--')
