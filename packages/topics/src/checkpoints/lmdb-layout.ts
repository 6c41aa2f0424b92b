/**
 * The layout of an LMDB file, as far as it is needed to read one without the library. Source: liblmdb's MDB_page,
 * MDB_meta, MDB_db, MDB_node and MDB_ovpage (data version 2, which lmdb 3.5 writes) on 64-bit little-endian machines.
 *
 * There are two meta pages, written alternately, each of which describes one committed transaction; the one with the
 * higher transaction id is current. Each has two trees: free pages and values. Pages and trees have no checksums.
 */

/** Size of the header of every page. Offsets in a page count from the end of the header. */
export const PAGE_HEADER_BYTES = 24
export const META_PAGES = 2
/** Bytes in use in an LMDB meta page. */
export const META_BYTES: number = PAGE_HEADER_BYTES + 144
export const TREE_DEPTH_MAX = 32
/** The root page number of an empty LMDB tree. */
export const NO_PAGE = 0xffff_ffff_ffff_ffffn

export const LMDB_MAGIC = 0xbeef_c0de
export const LMDB_DATA_VERSION = 2

export const PageFlag = { branch: 0x01, leaf: 0x02, overflow: 0x04, meta: 0x08 } as const
export const NodeFlag = { overflow: 0x01 } as const

export interface LmdbPageHeader {
  readonly page: bigint
  /** The LMDB transaction that wrote the page. */
  readonly transaction: bigint
  readonly pad: number
  readonly flags: number
  /** The free space of an LMDB page lies between the offsets `lower` and `upper`. */
  readonly lower: number
  readonly upper: number
  /** Number of pages that an LMDB overflow page spans. Stored in place of the header's free space bounds. */
  readonly pages: number
}

export interface LmdbTree {
  readonly pad: number
  readonly flags: number
  readonly depth: number
  readonly branchPages: bigint
  readonly leafPages: bigint
  readonly overflowPages: bigint
  readonly entries: bigint
  /** The LMDB tree's root page; {@link NO_PAGE} if it is empty. */
  readonly root: bigint
}

export interface LmdbMeta {
  readonly header: LmdbPageHeader
  readonly magic: number
  readonly version: number
  readonly mapBytes: bigint
  /** LMDB's tree of free pages. LMDB stores the page size in this tree's `pad` field. */
  readonly free: LmdbTree
  readonly values: LmdbTree
  readonly lastPage: bigint
  readonly transaction: bigint
}

/** Decodes an LMDB page header from at least {@link PAGE_HEADER_BYTES} bytes. */
export function decodePageHeader(bytes: Buffer): LmdbPageHeader {
  return {
    page: bytes.readBigUInt64LE(0),
    transaction: bytes.readBigUInt64LE(8),
    pad: bytes.readUInt16LE(16),
    flags: bytes.readUInt16LE(18),
    lower: bytes.readUInt16LE(20),
    upper: bytes.readUInt16LE(22),
    pages: bytes.readUInt32LE(20),
  }
}

/** Decodes an LMDB meta page from at least its first {@link META_BYTES} bytes. */
export function decodeMeta(bytes: Buffer): LmdbMeta {
  const meta = bytes.subarray(PAGE_HEADER_BYTES)
  return {
    header: decodePageHeader(bytes),
    magic: meta.readUInt32LE(0),
    version: meta.readUInt32LE(4),
    mapBytes: meta.readBigUInt64LE(16),
    free: decodeTree(meta.subarray(24)),
    values: decodeTree(meta.subarray(72)),
    lastPage: meta.readBigUInt64LE(120),
    transaction: meta.readBigUInt64LE(128),
  }
}

function decodeTree(bytes: Buffer): LmdbTree {
  return {
    pad: bytes.readUInt32LE(0),
    flags: bytes.readUInt16LE(4),
    depth: bytes.readUInt16LE(6),
    branchPages: bytes.readBigUInt64LE(8),
    leafPages: bytes.readBigUInt64LE(16),
    overflowPages: bytes.readBigUInt64LE(24),
    entries: bytes.readBigUInt64LE(32),
    root: bytes.readBigUInt64LE(40),
  }
}

export function isPageSize(bytes: number): boolean {
  return bytes >= 4_096 && bytes <= 65_536 && (bytes & (bytes - 1)) === 0
}
