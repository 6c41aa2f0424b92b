"""Like read_segment.py, with the entries that the journal adds after a crash (docs/internals/log-format.md):
read_journal.py <data folder>/log/groups/<group>"""
import json, pathlib, struct, sys, zlib
from read_segment import frame_at, need, read_group


def claims(path, data):
    """Yields group, replica id and generation of each claim in a valid record, and the range of its frames."""
    salt, valid_end = bytes.fromhex(path.name.split("-")[1]), 0
    for start in range(0, len(data) - 47, 4096):
        magic, length, found, own, body_crc, crc = struct.unpack_from("<6s2xI4x8s8xQII", data, start)
        if (magic, found, own, crc) != (b"MLJ1\1\0", salt, start, zlib.crc32(data[start:start + 44])):
            continue
        if zlib.crc32(data[start + 48:start + length]) != body_crc:
            continue
        need(start == valid_end, path, valid_end, "record of the journal")
        at, valid_end = start + 48, (start + length + 4095) // 4096 * 4096
        while at < start + length:
            *owner, size = struct.unpack_from("<QQII", data, at)
            yield owner, at + 56, (at := at + 56 + size)


def read_with_journal(folder):
    log = read_group(folder)
    replica = [*struct.unpack_from("<QQ", (folder / "base").read_bytes(), 16), log["generation"]]
    for path in sorted(folder.parents[1].glob("journal/*-*")):
        data = path.read_bytes()
        for owner, at, end in claims(path, data):
            while owner == replica and at < end:
                start, (at, head, _, offset, (index, _, next_offset, _, chain)) = at, frame_at(path, data, at)
                if index <= log["last"]:
                    continue
                need((index, chain) == (log["last"] + 1, zlib.crc32(head[:92], log["chain"])), path, start, "chain")
                log.update(last=index, chain=chain, frames=log["frames"] + 1, records=log["records"] + next_offset - offset)
    return log


print(json.dumps(read_with_journal(pathlib.Path(sys.argv[1]))))
