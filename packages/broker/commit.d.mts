/** The first eight digits of the commit that this software was built from. Empty if that is unknown. */
export const COMMIT: string
