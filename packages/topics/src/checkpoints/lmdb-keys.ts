/** Keys in the LMDB file: the Raft group id, followed by the key of the checkpoint entry. */

/** Size of the Raft group prefix of a key. */
export const GROUP_BYTES = 8

/** Prefixes an LMDB key with its Raft group, big-endian, so that a group's entries are adjacent. */
export function fullKey(group: number, key: Uint8Array): Buffer {
  const full = Buffer.allocUnsafe(GROUP_BYTES + key.length)
  full.writeUInt32BE(Math.floor(group / 0x1_0000_0000), 0)
  full.writeUInt32BE(group % 0x1_0000_0000, 4)
  full.set(key, GROUP_BYTES)
  return full
}

/**
 * Extracts the Raft group from an LMDB key.
 * @param full at least {@link GROUP_BYTES} long
 */
export function groupOfKey(full: Buffer): number {
  return full.readUInt32BE(0) * 0x1_0000_0000 + full.readUInt32BE(4)
}
