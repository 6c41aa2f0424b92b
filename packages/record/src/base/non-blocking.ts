interface StandardStream {
  readonly isTTY?: boolean
  readonly _handle?: { readonly setBlocking?: (isBlocking: boolean) => unknown }
}

/**
 * Makes the pipe or socket of a standard stream non-blocking; call it before each write that must not block. All
 * processes on a pipe share that mode, and Node resets it whenever one of them exits or starts a child. Node has no
 * public call for this. Files and terminals stay as they are.
 */
export function makeNonBlocking({ isTTY, _handle: handle }: StandardStream): void {
  if (isTTY !== true) handle?.setBlocking?.(false)
}
